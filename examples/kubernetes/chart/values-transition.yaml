# Pass this file last while a running release moves to the production values. The servers then offer logins and TLS, and require neither.
server:
  configuration:
    sslQuorum: false
    portUnification: true
    client.portUnification: true
    sessionRequireClientSASLAuth: false

# Clients that have no login yet can still read new files.
mount:
  acl: []
