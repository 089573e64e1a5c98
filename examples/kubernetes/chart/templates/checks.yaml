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

{{- /* A step of scaling, from the members of the running StatefulSet. `helm template` finds none. */ -}}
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
  {{- else if or (gt $voters (add $oldVoters 2)) (lt $voters (sub $oldVoters 2)) }}
    {{- fail (printf "server.replicas cannot go from %d to %d: change it by two at a time" $oldVoters $voters) }}
  {{- else if lt $pods $oldVoters }}
    {{- fail (printf "removing voters can lose the quorum: first set server.replicas=%d,server.observers=%d, and after that rollout server.observers=0" $voters (sub $oldVoters $voters)) }}
  {{- else if and (eq $oldPods 1) (ne (get $env "ZOO_STANDALONE_ENABLED") "false") }}
    {{- fail "a standalone server cannot grow: first upgrade with server.replicas=1" }}
  {{- else if not $isSettled }}
    {{- fail (printf "the members cannot change until statefulset/zk has exactly %d pods, all up to date and ready for %d s" $oldPods (int .spec.minReadySeconds)) }}
  {{- end }}
{{- end }}
