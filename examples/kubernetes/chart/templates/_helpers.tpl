{{- /* Those entries of a map that are not empty, as YAML. Takes (list MAP INDENT). */ -}}
{{- define "zkfs.fields" }}
  {{- range $key, $value := first . }}
    {{- if $value }}{{ toYaml (dict $key $value) | nindent (last $) }}{{ end }}
  {{- end }}
{{- end }}

{{- /* Further items of a list. Takes (list ITEMS INDENT). */ -}}
{{- define "zkfs.items" }}
  {{- with first . }}{{ toYaml . | nindent (last $) }}{{ end }}
{{- end }}

{{- /* Of an object. Takes root and name, and optionally labels, annotations and a namespace, which is "" for none. */ -}}
{{- define "zkfs.metadata" -}}
{{- $values := .root.Values -}}
metadata:
  {{- include "zkfs.fields" (list (dict
        "name" .name
        "namespace" (dig "namespace" .root.Release.Namespace .)
        "labels" (merge dict (.labels | default dict) ($values.commonLabels | default dict))
        "annotations" (merge dict (.annotations | default dict) ($values.commonAnnotations | default dict))) 2) }}
{{- end }}

{{- /* Of a pod template. Takes (list ROOT APP COMPONENT), where COMPONENT is a section of the values. */ -}}
{{- define "zkfs.podMetadata" -}}
{{- $component := last . -}}
metadata:
  {{- include "zkfs.fields" (list (dict
        "labels" (merge (dict "app" (index . 1)) ($component.podLabels | default dict) ((first .).Values.commonLabels | default dict))
        "annotations" $component.podAnnotations) 2) }}
{{- end }}

{{- /* Takes (list ROOT INDENT). */ -}}
{{- define "zkfs.pullSecrets" }}
  {{- $secrets := list }}
  {{- range (first .).Values.imagePullSecrets }}
    {{- $secrets = append $secrets (ternary (dict "name" .) . (kindIs "string" .)) }}
  {{- end }}
  {{- include "zkfs.fields" (list (dict "imagePullSecrets" $secrets) (last .)) }}
{{- end }}

{{- /* The annotations of a pod that is the named hook. Takes (list HOOK KEEPS-POD). */ -}}
{{- define "zkfs.hook" -}}
helm.sh/hook: {{ first . }}
helm.sh/hook-delete-policy: before-hook-creation{{ if not (last .) }},hook-succeeded{{ end }}
helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{- /* The ids in the securityContext of every pod that has the server's image. Takes (list SERVER-VALUES INDENT). */ -}}
{{- define "zkfs.serverIds" }}
  {{- range $key := list "runAsUser" "runAsGroup" "fsGroup" }}
    {{- $id := get (first $) $key }}
    {{- if ne (toString $id) "" }}{{ printf "%s: %d" $key (int64 $id) | nindent (last $) }}{{ end }}
  {{- end }}
{{- end }}

{{- /* Takes (list VALUES INDENT). The API server copies the name to the deprecated field serviceAccount, and restores it from
there. Helm can therefore remove the name again only if it has set both fields. */ -}}
{{- define "zkfs.serviceAccount" }}
  {{- $name := (first .).serviceAccountName }}
  {{- include "zkfs.fields" (list (dict "serviceAccountName" $name "serviceAccount" $name) (last .)) }}
{{- end }}

{{- /* The start of the spec of an auxiliary pod with the server's image. */ -}}
{{- define "zkfs.auxiliaryPod" -}}
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  {{- include "zkfs.serverIds" (list .Values.server 2) }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- include "zkfs.pullSecrets" (list . 0) }}
{{- include "zkfs.fields" (list (pick .Values.server "nodeSelector" "tolerations") 0) }}
{{- include "zkfs.serviceAccount" (list .Values.server 0) }}
{{- end }}

{{- /* A ResourceQuota may demand all four quantities, and a LimitRange may refuse less. */ -}}
{{- define "zkfs.auxiliaryContainer" -}}
image: {{ .Values.server.image }}
resources:
  requests: {cpu: 100m, memory: 128Mi}
  limits: {cpu: 100m, memory: 128Mi}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{- /* The source of a volume with ca.pem, and with keystore.pem if wanted. Takes (list SECTION-OF-TLS HAS-KEY). */ -}}
{{- define "zkfs.tlsSecret" -}}
{{- $tls := first . -}}
secret:
  secretName: {{ quote $tls.existingSecret }}
  defaultMode: 256 # 0400
  items:
    - {key: {{ $tls.existingSecretTruststoreKey | quote }}, path: ca.pem}
    {{- if last . }}
    - {key: {{ $tls.existingSecretKeystoreKey | quote }}, path: keystore.pem}
    {{- end }}
{{- end }}

{{- /* Takes auth.client. */ -}}
{{- define "zkfs.clientLoginEnv" -}}
{{- if .existingSecretClientUserKey -}}
- name: ZOO_CLIENT_USER
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: {{ quote .existingSecretClientUserKey }}}}
{{- else -}}
- {name: ZOO_CLIENT_USER, value: {{ quote .clientUser }}}
{{- end }}
- name: ZOO_CLIENT_PASSWORD
  valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: client-password}}
{{- end }}

{{- /* A shell command that makes an auth_file of those variables. */ -}}
{{- define "zkfs.writeAuthFile" -}}
(umask 077; printf 'sasl:%s:%s\n' "$ZOO_CLIENT_USER" "$ZOO_CLIENT_PASSWORD" >/dev/shm/auth); unset ZOO_CLIENT_PASSWORD
{{- end }}

{{- /* In a pod with the servers' certificates. Takes (list ROOT LOGIN-OPTION). */ -}}
{{- define "zkfs.zkcli" -}}
  {{- $values := (first .).Values -}}
  zkcli
  {{- if $values.auth.client.enabled }} -o {{ last . }}{{ end }}
  {{- if $values.tls.client.enabled }} -o tls,tls_ca=/tls/client/ca.pem
    {{- if eq $values.tls.client.auth "need" }},tls_cert=/tls/client/keystore.pem{{ end }}
  {{- end }}
{{- end }}

{{- /* Not empty if mount.options has one of these options. Takes (list ROOT REGEX). */ -}}
{{- define "zkfs.hasOption" }}
  {{- regexFind (printf "(^|,)(%s)(=|,|$)" (last .)) (join "," (first .).Values.mount.options) }}
{{- end }}
