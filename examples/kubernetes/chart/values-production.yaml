# For three nodes or more. Create the Secrets and the claim first: docs/kubernetes.md.
# A new installation adds values-recommended.yaml after this file.
server:
  podAntiAffinityPreset: hard
  zoneSpreadPreset: soft
  # With mount.sessionTimeout, jobs under a lock survive the loss of the leader's node.
  configuration:
    tickTime: 500
    initLimit: 40
    syncLimit: 4
    maxSessionTimeout: 40000

mount:
  sessionTimeout: 30
  acl: ["auth::cdrwa"]
  exclusive: true

auth:
  client: {enabled: true, existingSecret: zk-logins, serverUsers: zkfs, clientUser: zkfs}

# The members identify each other by their certificates.
tls:
  client: {enabled: true, existingSecret: zk-tls}
  quorum: {enabled: true, existingSecret: zk-tls}

# Closes the admin port, which lists ephemeral and watched paths without a login.
networkPolicy: {enabled: true}

backup: {enabled: true, existingClaim: zk-backups}

tests: {enabled: true}
keepVolumes: true
setNamespace: true
