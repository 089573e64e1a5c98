# Pass this file after values-production.yaml when you install the chart. It needs the Secret that docs/kubernetes.md creates.
# These values restart the servers and the mounts, and they add a user. If your release already has logins, first read
# "Add the recommended values to a release" in docs/reference/chart.md.
server:
  # Curator clients in other namespaces can reconnect after a restart of the servers.
  hideMembers: true
  # A rolling restart keeps the quorum, also before Kubernetes 1.34.
  shutdownDelay: 40

# Two users take turns, so that you can change the password of the user that no client is using.
auth:
  client: {serverUsers: "zkfs,zkfs2", existingSecretClientUserKey: client-user}
mount:
  # If the mount has a login of its own, such as mount.loginSecret, add "auth::cdrwa" to this list.
  acl: ["sasl:zkfs:cdrwa", "sasl:zkfs2:cdrwa"]

# With hourly backups, the logs of the last two jobs stay available.
backup: {ttlSecondsAfterFinished: 7200}

tests: {keepPods: true}
