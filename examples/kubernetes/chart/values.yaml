# Logins, TLS, backups and a node for each server need your input: see values-production.yaml and docs/kubernetes.md.
server:
  enabled: true
  image: zkserver:0.10.0
  # The number of voters: 1, 3, 5 or 7. Change it by two at a time.
  replicas: 3
  # The number of members without a vote. A voter must become an observer before you remove it.
  observers: 0
  # While you scale with `helm template` or Argo CD, set this to the previous value of `replicas`. No member then starts an empty
  # tree, so a new ensemble needs 0.
  previousReplicas: 0
  # The volume of each member. Kubernetes does not let you change these values later.
  storage:
    size: 10Gi
    className: ""
  resources:
    requests: {cpu: 500m, memory: 512Mi}
  # Keys of zoo.cfg(5), such as {maxClientCnxns: 200, jute.maxbuffer: 4194304}. Quote "yes" and "no". A change rolls the servers.
  configuration: {}
  # Leaves the client port out of /zookeeper/config. Otherwise Curator replaces its address with the members' names from that
  # znode, which resolve only in this namespace. With reconfigEnabled, this value has no effect. A change rolls the servers.
  hideMembers: true
  # The seconds for which a server keeps running after its pod was deleted. Meanwhile DNS caches learn the address of the pod
  # that was replaced before it, so allow their lifetime plus 10 s. From Kubernetes 1.34 on, 5 is enough. A sole member waits 5 s.
  shutdownDelay: 40
  # The ids of the servers' pods, and of the pods for backups, tests and rollbacks. "" leaves an id to the platform, as OpenShift
  # requires. The pods read their volumes and certificates through fsGroup. Choose the ids when you install the chart.
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # An existing ServiceAccount for the same pods.
  serviceAccountName: ""
  # soft prefers a node for each member. hard requires one, also during a drain.
  podAntiAffinityPreset: soft
  # soft prefers, and hard requires, an even spread over topology.kubernetes.io/zone. Nodes need that label.
  zoneSpreadPreset: ""
  # Replaces zoneSpreadPreset and the soft spread over nodes. The pods have the label app=zkserver.
  topologySpreadConstraints: []
  priorityClassName: ""
  tolerations: []
  affinity: {}
  nodeSelector: {}
  podLabels: {}
  podAnnotations: {}
  extraEnvVars: []
  extraVolumes: []
  extraVolumeMounts: []

mount:
  enabled: true
  image: zkfs:0.10.0
  # An existing ensemble, such as zk1:2181,zk2:2181/app. The default is this chart's.
  hosts: ""
  # Options of zkfs(8), such as [ro] or [layout=dubbo]. allow_other and cache_dir= are always set.
  options: []
  # The options acl=, uid=, gid=, umask= and session_timeout=, unless `options` has them. Unlike entries of that list, these
  # values survive a later file that replaces it. gid= or umask= in `options` overrides both gid and umask.
  acl: []
  # The owner of the files. Pods that run as this user can write, and can run chmod, cp -p and tar -x.
  uid: ""
  gid: ""
  umask: ""
  # In seconds. The servers grant at most their maxSessionTimeout.
  sessionTimeout: ""
  # A Secret whose key `auth` is the mount's auth_file. All its keys are files in /etc/zkfs/login.
  loginSecret: ""
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  # Adds the pod `reader`, which shows how to use the whole tree.
  exampleReader: false
  # Makes the cluster refuse a second release with the mount. Needs Kubernetes 1.30, and the right to create a ValidatingAdmissionPolicy.
  exclusive: true
  # An existing ServiceAccount for the mount's pods and their test. On OpenShift, it must be allowed to run privileged pods.
  serviceAccountName: ""
  # Where the critical classes need a ResourceQuota, as on GKE, name a class of your own, or "" for none.
  priorityClassName: system-node-critical
  # Applications cannot start on a node that these three keys exclude.
  tolerations:
    - operator: Exists
  affinity: {}
  nodeSelector: {}
  podLabels: {}
  podAnnotations: {}
  extraEnvVars: []
  extraVolumes: []
  extraVolumeMounts: []

# Subtrees to offer as claims, such as {path: /apps/web, namespace: web, claim: tree}. The namespace must exist.
volumes: []
# `helm uninstall` leaves these claims for the next release of that name. Removing an entry still deletes its claim.
keepVolumes: true

# Required SASL logins. Users and their passwords are comma-separated lists; a password has no space, comma or semicolon.
# A running release takes several steps to turn on auth or tls: see "Secure a running release" in docs/kubernetes.md.
auth:
  client:
    enabled: false
    # Has the keys server-password, for serverUsers, and client-password.
    existingSecret: ""
    serverUsers: ""
    # The login of `helm test`, of zkcli in the servers' pods, and of the mount unless that has a SASL login of its own.
    clientUser: ""
    # A key of the Secret that holds the name of that user, and overrides clientUser. One update of the Secret then switches both
    # the user and the password.
    existingSecretClientUserKey: ""
  quorum:
    enabled: false
    # Has the keys quorum-server-password, for serverUsers, and quorum-learner-password.
    existingSecret: ""
    serverUsers: ""
    learnerUser: ""

# A key store has the private key and the certificate chain in one file. A trust store has the CAs.
tls:
  # Port 2181 then accepts only TLS. The certificate must name zk.NAMESPACE.svc, and should name the members.
  client:
    enabled: false
    existingSecret: ""
    existingSecretKeystoreKey: tls-combined.pem
    existingSecretTruststoreKey: ca.crt
    # Client certificates: none, want or need. With need, every node gets the servers' key, unless mount.options has tls_cert=.
    auth: none
  # The certificate must name zk-0.zk-members, zk-1.zk-members and so on, and be valid for servers and clients.
  quorum:
    enabled: false
    existingSecret: ""
    existingSecretKeystoreKey: tls-combined.pem
    existingSecretTruststoreKey: ca.crt

# A CronJob that copies a snapshot of zk-0 to a claim.
backup:
  enabled: false
  existingClaim: ""
  schedule: "0 * * * *"
  # The number of backups to keep.
  keep: 48
  # Takes and removes no backups. You can still fetch them.
  suspend: false
  # Deletes each job and its log this long after the job has finished. With "", the last three successful jobs and the last failed
  # job stay. The pods of finished jobs keep the claim data-zk-0 from being deleted.
  ttlSecondsAfterFinished: 7200
  podLabels: {}
  podAnnotations: {}

# The servers' pods run no server, so that you can restore or repair their volumes.
diagnosticMode:
  enabled: false

# Closes the admin port, and opens the members' ports only to members. Policies add up, so if one of your own restricts the
# client port, set allowExternal to false.
networkPolicy:
  enabled: false
  # With false, clients must be in this namespace and have the label zk-client=true. Admit the mounts by an ipBlock of the nodes.
  allowExternal: true
  extraIngress: []

metrics:
  # For the Prometheus Operator. The servers open port 9141 for it.
  serviceMonitor:
    enabled: false
    labels: {}
    interval: ""
    scrapeTimeout: ""
    relabelings: []
    metricRelabelings: []

# `helm test` saves a value in this directory, reads it back and removes it: through the Service, and through one node's mount.
tests:
  enabled: true
  path: /
  # Keeps the pods of a successful test until the next test, as `helm test --logs` needs in Helm 3. `helm uninstall` leaves them.
  keepPods: true

# Names of Secrets.
imagePullSecrets: []
# For all objects. Pods get the labels too. The label `app` is reserved, also in podLabels.
commonLabels: {}
commonAnnotations: {}

# Do not set this. It shows whether Helm has used these defaults, or those of an earlier chart.
defaultsRevision: 1
