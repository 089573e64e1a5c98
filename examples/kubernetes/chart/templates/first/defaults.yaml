{{- /* The other templates rely on this chart's defaults. Helm renders a subdirectory before them. Renders nothing. */ -}}
{{- if ne (int .Values.defaultsRevision) 1 }}
  {{- fail "these values have the defaults of an earlier chart: upgrade with --reset-then-reuse-values instead of --reuse-values, and do not set defaultsRevision" }}
{{- end }}

{{- if eq (toString .Values.setNamespace) "false" }}
  {{- fail "setNamespace=false is no longer supported: remove it or set it to true, and give `helm template` the namespace with -n" }}
{{- end }}

{{- /* null removes a default. Without backup.keep, for example, a job would delete every backup. */}}
{{- range list
      "server.shutdownDelay" "server.runAsUser" "server.runAsGroup" "server.fsGroup" "mount.priorityClassName" "mount.tolerations"
      "auth.client" "auth.quorum" "tls.client.auth" "tls.client.existingSecretKeystoreKey" "tls.client.existingSecretTruststoreKey"
      "tls.quorum.existingSecretKeystoreKey" "tls.quorum.existingSecretTruststoreKey" "backup.schedule" "backup.keep"
      "diagnosticMode" "networkPolicy.allowExternal" "metrics.serviceMonitor" "tests.path" }}
  {{- $value := $.Values }}
  {{- $path := list }}
  {{- range splitList "." . }}
    {{- $path = append $path . }}
    {{- if not (hasKey $value .) }}
      {{- fail (printf "%s is null: give it a value, or leave it out to get its default" (join "." $path)) }}
    {{- end }}
    {{- $value = get $value . }}
  {{- end }}
{{- end }}
