{{- /* Refuses what the schema cannot express. Renders nothing. */ -}}
{{- $server := .Values.server }}
{{- $mount := .Values.mount }}

{{- if not (or $server.enabled $mount.enabled) }}
  {{- fail "nothing to install: set server.enabled or mount.enabled" }}
{{- else if not (or $server.enabled $mount.hosts) }}
  {{- fail "without server.enabled, mount.hosts must name an ensemble" }}
{{- else if and .Values.volumes (not $mount.enabled) }}
  {{- fail "volumes need mount.enabled" }}
{{- end }}

{{- $client := .Values.auth.client }}
{{- $quorum := .Values.auth.quorum }}
{{- $userKey := empty $client.existingSecretClientUserKey | ternary "clientUser" "existingSecretClientUserKey" }}
{{- /* Each section, whether it needs the servers, and the keys that it needs. */}}
{{- range list
      (list "auth.client" $client false "existingSecret" $userKey)
      (list "auth.quorum" $quorum true "existingSecret" "learnerUser")
      (list "tls.client" .Values.tls.client false "existingSecret")
      (list "tls.quorum" .Values.tls.quorum true "existingSecret")
      (list "backup" .Values.backup true "existingClaim")
      (list "networkPolicy" .Values.networkPolicy true)
      (list "metrics.serviceMonitor" .Values.metrics.serviceMonitor true) }}
  {{- $name := first . }}
  {{- $section := index . 1 }}
  {{- if and $section.enabled (index . 2) (not $server.enabled) }}
    {{- fail (printf "%s.enabled needs server.enabled" $name) }}
  {{- end }}
  {{- range slice . 3 }}
    {{- if and $section.enabled (not (get $section .)) }}
      {{- fail (printf "%s.enabled needs %s.%s" $name $name .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Servers without logins refuse such an ACL, so the mount could create nothing. */}}
{{- $namesUsers := and $mount.enabled (contains "sasl:" (join "," $mount.acl)) (not (include "zkfs.hasOption" (list . "acl"))) }}
{{- if and $namesUsers $server.enabled (not $client.enabled) }}
  {{- fail "mount.acl names sasl: users, which need auth.client.enabled; for another login, set mount.acl={auth::cdrwa}" }}
{{- end }}

{{- $readsUser := and $client.enabled $client.existingSecretClientUserKey }}
{{- $logins := and $readsUser (lookup "v1" "Secret" .Release.Namespace $client.existingSecret) }}
{{- $secondUser := "see \"Add the second user\" in docs/reference/chart.md" }}
{{- if and $logins (not (hasKey ($logins.data | default dict) $readsUser)) }}
  {{- fail (printf "the Secret %s lacks the key %s, which auth.client.existingSecretClientUserKey names: %s" $client.existingSecret $readsUser $secondUser) }}
{{- else if and $server.enabled $readsUser (not (contains "," (toString $client.serverUsers))) }}
  {{- fail (print "auth.client.existingSecretClientUserKey needs at least two auth.client.serverUsers: " $secondUser) }}
{{- else if and $server.enabled $client.enabled (eq $userKey "clientUser") (not (has $client.clientUser (splitList "," (toString $client.serverUsers)))) }}
  {{- fail "auth.client.serverUsers must include auth.client.clientUser" }}
{{- else if and $quorum.enabled (not (has $quorum.learnerUser (splitList "," (toString $quorum.serverUsers)))) }}
  {{- fail "auth.quorum.serverUsers must include auth.quorum.learnerUser" }}
{{- end }}

{{- with .Values.networkPolicy }}
  {{- if and .enabled $mount.enabled (not .allowExternal) (not .extraIngress) }}
    {{- fail "without networkPolicy.allowExternal, networkPolicy.extraIngress must admit the nodes' addresses, which the mounts use" }}
  {{- end }}
{{- end }}

{{- range $key, $value := $server.configuration }}
  {{- $line := print (trimPrefix "zookeeper." $key) "=" (toString $value | lower) }}
  {{- if kindIs "invalid" $value }}
  {{- else if regexMatch "^(server\\.[0-9]+|dynamicConfigFile|standaloneEnabled|clientPort|secureClientPort|dataDir|dataLogDir)=" $line }}
    {{- fail (printf "server.configuration: leave out %s; the chart sets the members, their ports and their directories" $key) }}
  {{- else if regexMatch "^admin\\.(enableServer=false|needClientAuth=true|serverAddress=(127\\.|localhost|::1))" $line }}
    {{- fail (printf "server.configuration: %s would fail the probes; close the admin port by networkPolicy.enabled" $line) }}
  {{- end }}
{{- end }}

{{- range $server.extraEnvVars }}
  {{- if has .name (list "ZOO_CFG_EXTRA" "ZOO_SERVERS" "ZOO_STANDALONE_ENABLED" "ZOO_DATA_DIR" "ZOO_DATA_LOG_DIR" "ZOO_AUTOPURGE_PURGEINTERVAL") }}
    {{- fail (printf "server.extraEnvVars: leave out %s, which the chart decides; keys of zoo.cfg go into server.configuration" .name) }}
  {{- end }}
{{- end }}

{{- range splitList "," (join "," $mount.options) }}
  {{- if regexMatch "^(no_)?(pid_file|takeover|nofail|auto_unmount|remount|embedded)(=|$)" . }}
    {{- fail (printf "mount.options: leave out %s; the pod decides how its daemon starts and ends" .) }}
  {{- end }}
{{- end }}

{{- $claims := dict }}
{{- range .Values.volumes }}
  {{- $claim := printf "%s/%s" .namespace .claim }}
  {{- if hasKey $claims $claim }}
    {{- fail (printf "volumes: the claim %s is named twice" $claim) }}
  {{- end }}
  {{- $_ := set $claims $claim true }}
{{- end }}

{{- /* Fails, or renders nothing. Takes (list SERVER-VALUES OLD-VOTERS). */ -}}
{{- define "zkfs.checkVoters" }}
  {{- $oldVoters := int (last .) }}
  {{- $voters := int (first .).replicas }}
  {{- $pods := add $voters (first .).observers }}
  {{- if or (gt $voters (add $oldVoters 2)) (lt $voters (sub $oldVoters 2)) }}
    {{- fail (printf "server.replicas cannot go from %d to %d: change it by two at a time" $oldVoters $voters) }}
  {{- else if lt $pods $oldVoters }}
    {{- fail (printf "removing voters can lose the quorum: first set server.replicas=%d,server.observers=%d, and after that rollout server.observers=0" $voters (sub $oldVoters $voters)) }}
  {{- end }}
{{- end }}

{{- /* A step of scaling, from the members of the running StatefulSet. `helm template` finds none, and has to be told. */ -}}
{{- with and $server.enabled (lookup "apps/v1" "StatefulSet" .Release.Namespace "zk") }}
  {{- $env := dict }}
  {{- range (first .spec.template.spec.containers).env }}
    {{- $_ := set $env .name .value }}
  {{- end }}
  {{- $oldPods := len (regexFindAll "server\\.[0-9]+=" (get $env "ZOO_SERVERS") -1) }}
  {{- $oldVoters := sub $oldPods (len (regexFindAll ":observer" (get $env "ZOO_SERVERS") -1)) }}
  {{- $voters := int $server.replicas }}
  {{- $pods := add $voters $server.observers }}
  {{- $isSettled := and (eq (int .status.observedGeneration) (int .metadata.generation)) (eq (int .status.replicas) $oldPods)
        (eq (int .status.updatedReplicas) $oldPods) (eq (int .status.availableReplicas) $oldPods) }}
  {{- if and (eq $voters $oldVoters) (eq $pods $oldPods) }}
  {{- else if and (eq $oldPods 1) (ne (get $env "ZOO_STANDALONE_ENABLED") "false") }}
    {{- fail "a standalone server cannot grow: first upgrade with server.replicas=1" }}
  {{- else if not $isSettled }}
    {{- fail (printf "the members cannot change until statefulset/zk has exactly %d pods, all up to date and ready for %d s. To undo a growth whose new pods never ran: helm rollback --no-hooks %s REVISION" $oldPods (int .spec.minReadySeconds) $.Release.Name) }}
  {{- else }}
    {{- include "zkfs.checkVoters" (list $server $oldVoters) }}
  {{- end }}
{{- else }}
  {{- include "zkfs.checkVoters" (list $server ($server.previousReplicas | default $server.replicas)) }}
{{- end }}
