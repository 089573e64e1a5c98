# Generated from chart/templates/zkfs.yaml by scripts/render-manifests.
# The tree as files, on each node at /run/zkfs/tree: docs/kubernetes.md.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: zkfs
spec:
  selector:
    matchLabels: {app: zkfs}
  # The new pod starts beside the old one, and takes the mount over.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        app: zkfs
    spec:
      # A takeover needs the same PID and network namespace. The daemon also identifies callers by their pids.
      hostPID: true
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      # Other pods on the node depend on the mount: run on every node, and be evicted last.
      priorityClassName: system-node-critical
      tolerations:
      - operator: Exists
      # A deleted pod serves for up to 30 s, until its replacement has taken over.
      terminationGracePeriodSeconds: 50
      containers:
        - name: zkfs
          image: zkfs:0.10.0
          command: [zkfs-supervisor]
          args:
            - "zk.$(NAMESPACE).svc:2181"
            - /run/zkfs/tree
            - allow_other
            - cache_dir=/var/cache/zkfs/tree
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
          # No other probe: a rollout deletes an unready old pod at once, and a restart of the container ends the mount.
          startupProbe:
            exec:
              command: [test, -e, /tmp/started]
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1000000
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
          # Bidirectional propagation, which shows the mount to the node and other pods, needs this.
          securityContext: {privileged: true, runAsUser: 0}
          volumeMounts:
            - {name: trees, mountPath: /run/zkfs, mountPropagation: Bidirectional}
            - {name: cache, mountPath: /var/cache/zkfs}
      volumes:
        - name: trees
          hostPath: {path: /run/zkfs, type: DirectoryOrCreate}
        - name: cache
          hostPath: {path: /var/cache/zkfs-pod, type: DirectoryOrCreate}
---
# A pod that reads the tree.
apiVersion: v1
kind: Pod
metadata:
  name: reader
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
