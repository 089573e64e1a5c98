{{- /* The pods of `helm test`. They are rendered only for a cluster, since `helm template | kubectl apply` would run them. */ -}}
{{- if and .Values.tests.enabled (.Capabilities.APIVersions.Has "apps/v1/DaemonSet") }}
{{- $hook := include "zkfs.hook" (list "test" .Values.tests.keepPods) | fromYaml }}
{{- $directory := .Values.tests.path | trimSuffix "/" | replace "$" "$$" | quote }}
{{- if .Values.server.enabled }}
apiVersion: v1
kind: Pod
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-test" "annotations" $hook "labels" (dict "zk-client" "true")) }}
spec:
  {{- include "zkfs.auxiliaryPod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "zkfs.auxiliaryContainer" . | nindent 6 }}
      env:
        - {name: DIRECTORY, value: {{ $directory }}}
        {{- if .Values.auth.client.enabled }}
        {{- include "zkfs.clientLoginEnv" .Values.auth.client | nindent 8 }}
        {{- end }}
      command:
        - sh
        - -ec
        - |
          {{- if .Values.auth.client.enabled }}
          {{ include "zkfs.writeAuthFile" . }}
          {{- end }}
          value=$(cat /proc/sys/kernel/random/uuid)
          znode=$DIRECTORY/helm-test-$value
          printf 'create -e "%s" %s\nget "%s"\n' "$znode" "$value" "$znode" |
            {{ include "zkfs.zkcli" (list . "auth_file=/dev/shm/auth") }} -e -waitforconnection -server zk.{{ .Release.Namespace }}.svc:2181 | grep -x "$value"
  {{- if .Values.tls.client.enabled }}
      volumeMounts:
        - {name: tls, mountPath: /tls/client, readOnly: true}
  volumes:
    - name: tls
      {{- include "zkfs.tlsSecret" (list .Values.tls.client (eq .Values.tls.client.auth "need")) | nindent 6 }}
  {{- end }}
{{- end }}
{{- if .Values.mount.enabled }}
---
apiVersion: v1
kind: Pod
{{ include "zkfs.metadata" (dict "root" $ "name" "zkfs-test" "annotations" $hook) }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "zkfs.serviceAccount" (list .Values.mount 2) }}
  {{- include "zkfs.pullSecrets" (list . 2) }}
  tolerations:
    - operator: Exists
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app: zkfs}
  containers:
    - name: test
      image: {{ .Values.mount.image }}
      env:
        - {name: DIRECTORY, value: {{ $directory }}}
      command:
        - sh
        - -ec
        - |
          # The mount starts before it has a server.
          for _ in $(seq 60); do zkfsctl status /zk/tree >/dev/null 2>&1 && break; sleep 1; done
          zkfsctl status /zk/tree
          cd "/zk/tree$DIRECTORY"
          {{- if include "zkfs.hasOption" (list . "ro") }}
          ls >/dev/null
          {{- else }}
          value=$(cat /proc/sys/kernel/random/uuid)
          trap 'rm -f "helm-test-$value"' EXIT
          # Unlike the shell, tee reports a failed close.
          echo "$value" | tee "helm-test-$value"
          grep -qx "$value" "helm-test-$value"
          {{- end }}
      resources:
        {{- toYaml .Values.mount.resources | nindent 8 }}
      securityContext: {runAsUser: 0, allowPrivilegeEscalation: false}
      volumeMounts:
        - {name: trees, mountPath: /zk, mountPropagation: HostToContainer}
  volumes:
    - name: trees
      hostPath: {path: /run/zkfs, type: Directory}
{{- end }}
{{- end }}
