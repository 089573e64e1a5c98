{{- /* Not empty if the ensemble has data that new members must wait for. */ -}}
{{- define "zkfs.hasGrown" }}
  {{- $pods := add .Values.server.replicas .Values.server.observers }}
  {{- $hasGrown := false }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "zk" }}
    {{- $env := toJson (first .spec.template.spec.containers).env }}
    {{- $hasGrown = or (contains "db.autocreate=false" $env) (not (contains (printf "server.%d=" $pods) $env)) }}
  {{- else }}
    {{- /* An earlier release may have left the volumes of fewer members. */}}
    {{- $first := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "data-zk-0" }}
    {{- $last := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-zk-%d" (sub $pods 1)) }}
    {{- $hasGrown = and (eq (dig "status" "phase" "" $first) "Bound") (not $last) }}
  {{- end }}
  {{- if or $hasGrown .Values.server.previousReplicas }}true{{ end }}
{{- end }}

{{- /* The further keys of zoo.cfg, as a JSON object of strings. server.configuration overrides those of other values. */ -}}
{{- define "zkfs.configuration" }}
  {{- $keys := dict }}
  {{- if include "zkfs.hasGrown" . }}
    {{- /* New members wait for the data, even if they are a majority and cannot reach the old ones. */}}
    {{- $_ := set $keys "db.autocreate" "false" }}
  {{- end }}
  {{- if .Values.tls.client.enabled }}
    {{- $keys = merge $keys (dict
          "ssl.keyStore.location" "/tls/client/keystore.pem"
          "ssl.trustStore.location" "/tls/client/ca.pem"
          "ssl.clientAuth" .Values.tls.client.auth
          "client.certReload" "true") }}
  {{- end }}
  {{- if .Values.tls.quorum.enabled }}
    {{- $keys = merge $keys (dict
          "sslQuorum" "true"
          "ssl.quorum.keyStore.location" "/tls/quorum/keystore.pem"
          "ssl.quorum.trustStore.location" "/tls/quorum/ca.pem"
          "sslQuorumReloadCertFiles" "true") }}
  {{- end }}
  {{- if .Values.metrics.serviceMonitor.enabled }}
    {{- $keys = merge $keys (dict
          "metricsProvider.className" "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
          "metricsProvider.httpPort" "9141") }}
  {{- end }}
  {{- range $key, $value := .Values.server.configuration }}
    {{- if not (kindIs "invalid" $value) }}
      {{- /* toString would give a large number an exponent. */}}
      {{- $_ := set $keys (trimPrefix "zookeeper." $key) (ternary $value (toJson $value) (kindIs "string" $value)) }}
    {{- end }}
  {{- end }}
  {{- toJson $keys }}
{{- end }}

{{- /* Renders "true" if port 2181 accepts only TLS. */ -}}
{{- define "zkfs.isTlsOnly" }}
  {{- $keys := include "zkfs.configuration" . | fromJson }}
  {{- if and .Values.tls.client.enabled (ne (get $keys "client.portUnification") "true") }}true{{ end }}
{{- end }}

{{- /* Renders "true" if the members' lines have no client port. reconfigEnabled needs that port in each line. */ -}}
{{- define "zkfs.hidesMembers" }}
  {{- $switches := list (get (include "zkfs.configuration" . | fromJson) "reconfigEnabled") }}
  {{- range .Values.server.extraEnvVars }}
    {{- if eq .name "ZOO_RECONFIG_ENABLED" }}{{ $switches = append $switches .value }}{{ end }}
  {{- end }}
  {{- if and .Values.server.hideMembers (not (regexMatch "(?i)\\b(true|yes|1)\\b" (join " " $switches))) }}true{{ end }}
{{- end }}

{{- /* The further keys of zoo.cfg as ZOO_CFG_EXTRA, in which spaces separate the lines and kubelet expands $(NAME). */ -}}
{{- define "zkfs.cfgExtra" }}
  {{- $lines := list }}
  {{- range $key, $value := . }}
    {{- $lines = append $lines (print $key "=" ($value | replace "\\" "\\\\" | replace " " "\\u0020" | replace "$" "\\u0024")) }}
  {{- end }}
  {{- join " " $lines }}
{{- end }}
