# An application under the restricted Pod Security level. It has /apps/web at /zk, and registers itself there: docs/kubernetes.md.
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: web
spec:
  securityContext:
    runAsNonRoot: true
    runAsUser: 5000
    # The mount's gid=. A reader leaves this out, and adds `readOnly: true` to its volumeMount.
    supplementalGroups: [2181]
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: web
      image: zkfs:0.10.0
      command: [zkfsctl, register, /zk/instances, "$(POD_IP):8000", --, sleep, infinity]
      env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
      # Fails if the mount has ended or the subtree was deleted, but not in an outage. Only a new container gets the new mount.
      livenessProbe:
        exec:
          command: [stat, -f, /zk/.zk]
        periodSeconds: 5
        timeoutSeconds: 30
        failureThreshold: 1
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: tree, mountPath: /zk}
  volumes:
    - name: tree
      persistentVolumeClaim: {claimName: tree}
