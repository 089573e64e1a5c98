{{- /*
`helm rollback` applies a stored manifest, so checks.yaml does not run. Instead the hook of the target revision compares its members
with those of the last applied one. `helm template` has no revisions; its lookup is empty, so it renders nothing here.
*/ -}}
{{- if and .Values.server.enabled (lookup "apps/v1" "StatefulSet" .Release.Namespace "") }}
{{- $members := printf "server.replicas=%d,server.observers=%d" (int .Values.server.replicas) (int .Values.server.observers) }}
apiVersion: v1
kind: ConfigMap
{{- /* Kept like the claims, for a rollback after `helm uninstall --keep-history`. */}}
{{ include "zkfs.metadata" (dict "root" $ "name" (print .Release.Name "-zk-members") "annotations" (dict "helm.sh/resource-policy" "keep")) }}
data:
  members: {{ quote $members }}
---
apiVersion: v1
kind: Pod
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-rollback-check" "annotations" (include "zkfs.hook" (list "pre-rollback" false) | fromYaml)) }}
spec:
  restartPolicy: Never
  {{- include "zkfs.auxiliaryPod" . | nindent 2 }}
  containers:
    - name: check
      {{- include "zkfs.auxiliaryContainer" . | nindent 6 }}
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
{{- end }}
