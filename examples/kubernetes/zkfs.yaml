# The tree as files, on each node at /run/zkfs/tree, for pods that mount that directory: docs/containers.md.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: zkfs
spec:
  selector:
    matchLabels: {app: zkfs}
  template:
    metadata:
      labels: {app: zkfs}
    spec:
      # The daemon can identify callers in other pods only from the node's PID namespace.
      hostPID: true
      # Other pods on the node depend on the mount: run on every node, and be evicted last.
      priorityClassName: system-node-critical
      tolerations:
        - operator: Exists
      containers:
        - name: zkfs
          image: zkfs:0.3.0
          # mkdir may fail on the dead mount of a killed container, which zkfs replaces.
          command: [sh, -c]
          args:
            - |
              mkdir -p /run/zkfs/tree 2>/dev/null
              exec zkfs -f zk:2181 /run/zkfs/tree -o allow_other,nofail
          # No liveness probe: a restart during an outage would only lose the cache.
          readinessProbe:
            exec:
              command: [zkfsctl, status, /run/zkfs/tree]
            periodSeconds: 5
            # zkfsctl gives up after 2 seconds.
            timeoutSeconds: 3
          resources:
            requests: {cpu: 50m, memory: 128Mi}
          # Bidirectional propagation, which shows the mount to the node and other pods, needs this.
          securityContext: {privileged: true, runAsUser: 0}
          volumeMounts:
            - {name: trees, mountPath: /run/zkfs, mountPropagation: Bidirectional}
      volumes:
        - name: trees
          hostPath: {path: /run/zkfs, type: DirectoryOrCreate}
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
