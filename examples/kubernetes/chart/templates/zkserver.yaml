{{- with .Values.server }}
{{- if .enabled }}
{{- $voters := int .replicas }}
{{- $pods := int (add .replicas .observers) }}
{{- $hasGrown := false }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace "zk" }}
  {{- $env := toJson (first .spec.template.spec.containers).env }}
  {{- $hasGrown = or (contains "db.autocreate=false" $env) (not (contains (printf "server.%d=" $pods) $env)) }}
{{- else }}
  {{- /* An earlier release may have left the volumes of fewer members. */}}
  {{- $first := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace "data-zk-0" }}
  {{- $last := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-zk-%d" (sub $pods 1)) }}
  {{- $hasGrown = and (eq (dig "status" "phase" "" $first) "Bound") (not $last) }}
{{- end }}
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: zk
spec:
  selector: {app: zkserver}
  ports:
    - {name: client, port: 2181}
---
# DNS names for the members, which must reach each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: zk-members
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
metadata:
  name: zk
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: zkserver}
---
# The ensemble, with a volume for each member. Read docs/containers.md before you scale it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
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
    metadata:
      labels: {app: zkserver}
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: zkserver}
      containers:
        - name: zkserver
          image: {{ .image }}
          env:
            # A pod's ordinal selects its line: zk-0 is server.1.
            - name: ZOO_SERVERS
              value: >-
                {{- range until $pods }}
                server.{{ add1 . }}=zk-{{ . }}.zk-members:2888:3888{{ if ge . $voters }}:observer{{ end }};2181
                {{- end }}
            # A sole member is an ensemble too, so that others can join it.
            - {name: ZOO_STANDALONE_ENABLED, value: "false"}
            {{- if $hasGrown }}
            # New members wait for the data, even if they are a majority and cannot reach the old ones.
            - {name: ZOO_CFG_EXTRA, value: db.autocreate=false}
            {{- end }}
            # Snapshots and log on one disk.
            - {name: ZOO_DATA_LOG_DIR, value: /data}
            # The image, like Apache's, does not purge by default.
            - {name: ZOO_AUTOPURGE_PURGEINTERVAL, value: "1"}
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: admin, containerPort: 8080}
          # Sessions time out from the moment that a server leads, so the Service must follow well within their timeout.
          readinessProbe:
            httpGet: {path: /ready, port: admin}
            periodSeconds: 1
            failureThreshold: 5
          livenessProbe:
            httpGet: {path: /live, port: admin}
            periodSeconds: 10
            failureThreshold: 6
          # The Service must drop the pod before its clients reconnect, or they wait on a dead address.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "5"]
          resources:
            {{- toYaml .resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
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
