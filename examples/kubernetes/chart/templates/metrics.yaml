{{- if .Values.metrics.serviceMonitor.enabled }}
{{- with .Values.metrics.serviceMonitor }}
apiVersion: v1
kind: Service
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-metrics" "labels" (dict "app" "zk-metrics")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zkserver}
  ports:
    - {name: metrics, port: 9141, targetPort: metrics}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "zkfs.metadata" (dict "root" $ "name" "zk" "labels" .labels) }}
spec:
  selector:
    matchLabels: {app: zk-metrics}
  endpoints:
    - port: metrics
      {{- include "zkfs.fields" (list (pick . "interval" "scrapeTimeout" "relabelings" "metricRelabelings") 6) }}
{{- end }}
{{- end }}
