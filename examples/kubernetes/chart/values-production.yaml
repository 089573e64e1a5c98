# For three nodes or more. Create the Secrets and the claim first: docs/kubernetes.md.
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
  # If the mount has a login of its own, such as mount.loginSecret, add "auth::cdrwa" to this list.
  acl: ["sasl:zkfs:cdrwa", "sasl:zkfs2:cdrwa"]

# Two users take turns, so that you can change the password of the user that no client is using.
auth:
  client: {enabled: true, existingSecret: zk-logins, serverUsers: "zkfs,zkfs2", existingSecretClientUserKey: client-user}

# The members identify each other by their certificates.
tls:
  client: {enabled: true, existingSecret: zk-tls}
  quorum: {enabled: true, existingSecret: zk-tls}

# Closes the admin port, which lists ephemeral and watched paths without a login.
networkPolicy: {enabled: true}

backup: {enabled: true, existingClaim: zk-backups}
