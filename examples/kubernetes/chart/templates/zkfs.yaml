{{- with .Values.mount }}
{{- if .enabled }}
{{- $usesClientLogin := and $.Values.auth.client.enabled (not (include "zkfs.hasOption" (list $ "auth_file|jaas|kerberos"))) }}
{{- $tls := and $.Values.tls.client.enabled $.Values.tls.client }}
{{- $usesKeystore := and $tls (eq $tls.auth "need") (not (include "zkfs.hasOption" (list $ "tls_cert"))) }}
# The tree as files, on each node at /run/zkfs/tree: docs/kubernetes.md.
apiVersion: apps/v1
kind: DaemonSet
{{ include "zkfs.metadata" (dict "root" $ "name" "zkfs") }}
spec:
  selector:
    matchLabels: {app: zkfs}
  # The new pod starts beside the old one, and takes the mount over.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    {{- include "zkfs.podMetadata" (list $ "zkfs" .) | nindent 4 }}
    spec:
      # A takeover needs the same PID and network namespace. The daemon also identifies callers by their pids.
      hostPID: true
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      # Other pods on the node depend on the mount: run on every node, and be evicted last.
      {{- include "zkfs.fields" (list (pick . "priorityClassName" "tolerations" "nodeSelector" "affinity") 6) }}
      {{- include "zkfs.serviceAccount" (list . 6) }}
      {{- include "zkfs.pullSecrets" (list $ 6) }}
      # A deleted pod serves for up to 30 s, until its replacement has taken over.
      terminationGracePeriodSeconds: 50
      containers:
        - name: zkfs
          image: {{ .image }}
          {{- if $usesClientLogin }}
          command:
            - sh
            - -ec
            - |
              {{ include "zkfs.writeAuthFile" . }}
              {{- if .loginSecret }}
              # A session has one SASL login, and the mount's own takes precedence.
              ! grep -q '^[[:space:]]*sasl:' /etc/zkfs/login/auth || : >/dev/shm/auth
              cat /etc/zkfs/login/auth >>/dev/shm/auth
              {{- end }}
              exec zkfs-supervisor "$@"
            - sh
          {{- else }}
          command: [zkfs-supervisor]
          {{- end }}
          args:
            - {{ .hosts | default "zk.$(NAMESPACE).svc:2181" | quote }}
            - /run/zkfs/tree
            - allow_other
            - cache_dir=/var/cache/zkfs/tree
            {{- if $usesClientLogin }}
            - auth_file=/dev/shm/auth
            {{- else if .loginSecret }}
            - auth_file=/etc/zkfs/login/auth
            {{- end }}
            {{- if $tls }}
            - tls
            - tls_ca=/tls/client/ca.pem
            {{- end }}
            {{- if $usesKeystore }}
            - tls_cert=/tls/client/keystore.pem
            {{- end }}
            {{- if not (include "zkfs.hasOption" (list $ "acl")) }}
            {{- range .acl }}
            - {{ print "acl=" . | quote }}
            {{- end }}
            {{- end }}
            {{- if and .uid (not (include "zkfs.hasOption" (list $ "uid"))) }}
            - uid={{ toJson .uid | trimAll "\"" }}
            {{- end }}
            {{- /* Either one alone would grant access that `options` does not. */}}
            {{- if not (include "zkfs.hasOption" (list $ "gid|umask")) }}
            {{- with .gid }}
            - gid={{ toJson . | trimAll "\"" }}
            {{- end }}
            {{- with .umask }}
            - umask={{ . }}
            {{- end }}
            {{- end }}
            {{- if and .sessionTimeout (not (include "zkfs.hasOption" (list $ "session_timeout"))) }}
            - session_timeout={{ .sessionTimeout }}
            {{- end }}
            {{- range .options }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- if $usesClientLogin }}
            {{- include "zkfs.clientLoginEnv" $.Values.auth.client | nindent 12 }}
            {{- end }}
            {{- include "zkfs.items" (list .extraEnvVars 12) }}
          # No other probe: a rollout deletes an unready old pod at once, and a restart of the container ends the mount.
          startupProbe:
            exec:
              command: [test, -e, /tmp/started]
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1000000
          resources:
            {{- toYaml .resources | nindent 12 }}
          # Bidirectional propagation, which shows the mount to the node and other pods, needs this.
          securityContext: {privileged: true, runAsUser: 0}
          volumeMounts:
            - {name: trees, mountPath: /run/zkfs, mountPropagation: Bidirectional}
            - {name: cache, mountPath: /var/cache/zkfs}
            {{- if .loginSecret }}
            - {name: login, mountPath: /etc/zkfs/login, readOnly: true}
            {{- end }}
            {{- if $tls }}
            - {name: tls-client, mountPath: /tls/client, readOnly: true}
            {{- end }}
            {{- include "zkfs.items" (list .extraVolumeMounts 12) }}
      volumes:
        - name: trees
          hostPath: {path: /run/zkfs, type: DirectoryOrCreate}
        - name: cache
          hostPath: {path: /var/cache/zkfs-pod, type: DirectoryOrCreate}
        {{- if .loginSecret }}
        - name: login
          secret: {secretName: {{ quote .loginSecret }}, defaultMode: 256} # 0400
        {{- end }}
        {{- if $tls }}
        - name: tls-client
          {{- include "zkfs.tlsSecret" (list $tls $usesKeystore) | nindent 10 }}
        {{- end }}
        {{- include "zkfs.items" (list .extraVolumes 8) }}
{{- if .exampleReader }}
---
# A pod that reads the tree.
apiVersion: v1
kind: Pod
{{ include "zkfs.metadata" (dict "root" $ "name" "reader") }}
spec:
  containers:
    - name: reader
      image: debian:12-slim
      command: [sh, -c, "cat /zk/tree/config/port; sleep infinity"]
      volumeMounts:
        - {name: trees, mountPath: /zk, mountPropagation: HostToContainer}
  volumes:
    - name: trees
      hostPath: {path: /run/zkfs, type: Directory}
{{- end }}
{{- end }}
{{- end }}
