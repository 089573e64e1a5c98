{{- if .Values.networkPolicy.enabled }}
# No rule opens the admin port. Kubernetes always admits a pod's own node, and so its probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "zkfs.metadata" (dict "root" $ "name" "zk") }}
spec:
  podSelector:
    matchLabels: {app: zkserver}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2181}, {port: 2888}, {port: 3888}]
      from:
        - podSelector:
            matchLabels: {app: zkserver}
    - ports: [{port: 2181}]
      {{- if not .Values.networkPolicy.allowExternal }}
      from:
        - podSelector:
            matchLabels: {zk-client: "true"}
      {{- end }}
    {{- if .Values.metrics.serviceMonitor.enabled }}
    - ports: [{port: metrics}]
    {{- end }}
    {{- include "zkfs.items" (list .Values.networkPolicy.extraIngress 4) }}
{{- end }}
