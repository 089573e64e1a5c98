{{- with .Values.server }}
{{- if .enabled }}
{{- $voters := int .replicas }}
{{- $pods := int (add .replicas .observers) }}
{{- $keys := include "zkfs.configuration" $ | fromJson }}
{{- $isIdle := $.Values.diagnosticMode.enabled }}
{{- $isTlsOnly := include "zkfs.isTlsOnly" $ | eq "true" }}
{{- /* In a member's line, the TLS port follows the plain one. */}}
{{- $clientPart := $isTlsOnly | ternary ";;2181" ";2181" }}
{{- if include "zkfs.hidesMembers" $ }}
  {{- /* Curator ignores a member whose line has no client port. */}}
  {{- $_ := set $keys ($isTlsOnly | ternary "secureClientPort" "clientPort") "2181" }}
  {{- $clientPart = "" }}
{{- end }}
{{- /* A sole member has no other members to wait for. The cluster's version must not matter, or its upgrade would roll the servers. */}}
{{- $shutdownDelay := eq $pods 1 | ternary 5 (int .shutdownDelay) }}
{{- $scheme := ternary ", scheme: HTTPS" "" (eq (get $keys "admin.forceHttps") "true") }}
{{- $affinity := deepCopy (.affinity | default dict) }}
{{- if eq (toString .podAntiAffinityPreset) "hard" }}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (dict "app" "zkserver")) }}
  {{- $terms := append (dig "podAntiAffinity" $required list $affinity) $term }}
  {{- $affinity = mergeOverwrite $affinity (dict "podAntiAffinity" (dict $required $terms)) }}
{{- end }}
{{- $volumes := list }}
{{- $volumeMounts := list }}
{{- range $name, $tls := $.Values.tls }}
  {{- if $tls.enabled }}
    {{- $volumes = append $volumes (set (include "zkfs.tlsSecret" (list $tls true) | fromYaml) "name" (print "tls-" $name)) }}
    {{- $volumeMounts = append $volumeMounts (dict "name" (print "tls-" $name) "mountPath" (print "/tls/" $name) "readOnly" true) }}
  {{- end }}
{{- end }}
# The address for clients.
apiVersion: v1
kind: Service
{{ include "zkfs.metadata" (dict "root" $ "name" "zk") }}
spec:
  selector: {app: zkserver}
  ports:
    - {name: client, port: 2181}
---
# DNS names for the members, which must reach each other before they are ready.
apiVersion: v1
kind: Service
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-members") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zkserver}
  ports:
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "zkfs.metadata" (dict "root" $ "name" "zk") }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: zkserver}
---
# The ensemble, with a volume for each member. Read docs/kubernetes.md before you scale it.
apiVersion: apps/v1
kind: StatefulSet
{{ include "zkfs.metadata" (dict "root" $ "name" "zk") }}
spec:
  serviceName: zk-members
  replicas: {{ $pods }}
  # No pod is ready before a majority runs. Updates are still rolling.
  podManagementPolicy: Parallel
  # A replaced pod has a new address. DNS caches must drop the old one before the next pod is replaced.
  minReadySeconds: 35
  selector:
    matchLabels: {app: zkserver}
  template:
    {{- include "zkfs.podMetadata" (list $ "zkserver" .) | nindent 4 }}
    spec:
      securityContext:
        runAsNonRoot: true
        {{- include "zkfs.serverIds" (list . 8) }}
        seccompProfile: {type: RuntimeDefault}
      {{- include "zkfs.pullSecrets" (list $ 6) }}
      {{- include "zkfs.fields" (list (set (pick . "nodeSelector" "tolerations" "priorityClassName") "affinity" $affinity) 6) }}
      {{- include "zkfs.serviceAccount" (list . 6) }}
      topologySpreadConstraints:
        {{- with .topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: zkserver}
        {{- with .zoneSpreadPreset }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: {{ eq . "hard" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {app: zkserver}
        {{- end }}
        {{- end }}
      {{- if $isIdle }}
      terminationGracePeriodSeconds: 1
      {{- else if gt $shutdownDelay 5 }}
      terminationGracePeriodSeconds: {{ add $shutdownDelay 25 }}
      {{- end }}
      containers:
        - name: zkserver
          image: {{ .image }}
          env:
            # A pod's ordinal selects its line: zk-0 is server.1.
            - name: ZOO_SERVERS
              value: >-
                {{- range until $pods }}
                server.{{ add1 . }}=zk-{{ . }}.zk-members:2888:3888{{ if ge . $voters }}:observer{{ end }}{{ $clientPart }}
                {{- end }}
            # A sole member is an ensemble too, so that others can join it.
            - {name: ZOO_STANDALONE_ENABLED, value: "false"}
            {{- with $keys }}
            - {name: ZOO_CFG_EXTRA, value: {{ include "zkfs.cfgExtra" . | quote }}}
            {{- end }}
            # Snapshots and log on one disk.
            - {name: ZOO_DATA_LOG_DIR, value: /data}
            # The image, like Apache's, does not purge by default.
            - {name: ZOO_AUTOPURGE_PURGEINTERVAL, value: "1"}
            {{- with and $.Values.auth.client.enabled $.Values.auth.client }}
            - {name: ZOO_ENABLE_AUTH, value: "yes"}
            - {name: ZOO_SERVER_USERS, value: {{ quote .serverUsers }}}
            - name: ZOO_SERVER_PASSWORDS
              valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: server-password}}
            {{- include "zkfs.clientLoginEnv" . | nindent 12 }}
            {{- end }}
            {{- with and $.Values.auth.quorum.enabled $.Values.auth.quorum }}
            - {name: ZOO_ENABLE_QUORUM_AUTH, value: "yes"}
            - {name: ZOO_QUORUM_SERVER_USERS, value: {{ quote .serverUsers }}}
            - name: ZOO_QUORUM_SERVER_PASSWORDS
              valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: quorum-server-password}}
            - {name: ZOO_QUORUM_LEARNER_USER, value: {{ quote .learnerUser }}}
            - name: ZOO_QUORUM_LEARNER_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ quote .existingSecret }}, key: quorum-learner-password}}
            {{- end }}
            {{- include "zkfs.items" (list .extraEnvVars 12) }}
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: admin, containerPort: {{ dig "admin.serverPort" 8080 $keys | int }}}
            {{- if $.Values.metrics.serviceMonitor.enabled }}
            - {name: metrics, containerPort: {{ get $keys "metricsProvider.httpPort" | int }}}
            {{- end }}
          {{- if $isIdle }}
          command: [sleep, infinity]
          {{- else }}
          # Sessions time out from the moment that a server leads, so the Service must follow well within their timeout.
          readinessProbe:
            httpGet: {path: /ready, port: admin{{ $scheme }}}
            periodSeconds: 1
            failureThreshold: 5
          livenessProbe:
            httpGet: {path: /live, port: admin{{ $scheme }}}
            periodSeconds: 10
            failureThreshold: 6
            {{- if gt $shutdownDelay 5 }}
            # A server that hangs is of no use to the quorum, so it keeps the default grace period.
            terminationGracePeriodSeconds: 30
            {{- end }}
          # The Service must drop the pod before its clients reconnect, or they wait on a dead address.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "{{ $shutdownDelay }}"]
          {{- end }}
          resources:
            {{- toYaml .resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- include "zkfs.items" (list (concat $volumeMounts (.extraVolumeMounts | default list)) 12) }}
      {{- include "zkfs.fields" (list (dict "volumes" (concat $volumes (.extraVolumes | default list))) 6) }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .storage.size }}}
{{- end }}
{{- end }}
