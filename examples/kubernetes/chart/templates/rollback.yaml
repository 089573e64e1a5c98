{{- /*
`helm rollback` applies a stored manifest, so checks.yaml does not run. Instead the hook of the target revision compares its members
with those of the last applied one. `helm template` has no revisions; its lookup is empty, so it renders nothing here.
*/ -}}
{{- if and .Values.server.enabled (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- $members := printf "server.replicas=%d,server.observers=%d" (int .Values.server.replicas) (int .Values.server.observers) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-zk-members
  annotations:
    # Like the claims, for a rollback after `helm uninstall --keep-history`.
    helm.sh/resource-policy: keep
data:
  members: {{ quote $members }}
---
apiVersion: v1
kind: Pod
metadata:
  name: zk-rollback-check
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: check
      image: {{ .Values.server.image }}
      env:
        - {name: TARGET, value: {{ quote $members }}}
        - name: APPLIED
          valueFrom:
            configMapKeyRef: {name: {{ .Release.Name }}-zk-members, key: members, optional: true}
      command:
        - sh
        - -c
        - |
          [ "${APPLIED:-$TARGET}" = "$TARGET" ] && exit 0
          echo "a rollback cannot change $APPLIED to $TARGET: that can lose the quorum and writes. Nothing was changed."
          echo "Roll back with --no-hooks to the last revision in 'helm history' that is not pending-rollback, then scale by 'helm upgrade'."
          exit 1
      # A ResourceQuota may demand all four, and a LimitRange may refuse less.
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {cpu: 100m, memory: 128Mi}
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
{{- end }}
