---
# This file is the only home of the defaults. The plan also needs them for hosts outside --limit, which get no role's defaults.
argument_specs:
  main:
    short_description: The variables of the playbook zkfs.hosts.deploy
    description:
      - The inventory has the groups zkservers, zkfs_publishers, zkfs_followers and zkfs_writers.
      - Set the variables in the inventory, in the group_vars and host_vars beside it, or with -e.
      - A variable that is marked as shared must have the same value for all hosts, so set it for the group all.
    options:
      zkfs_packages:
        type: str
        default: packages
        description: >-
          The directory of a release on the control machine, relative to the inventory. It must hold only one version, which the
          hosts get even if they have a later one. A host with apt keeps the kind of packages that it has. A new one gets
          zkfs-bundled, unless it has Debian 12 and the directory has the separate packages for its architecture.
      zkfs_secrets:
        type: str
        description: >-
          The directory of the passwords and certificates on the control machine, relative to the inventory. By default it is
          secrets or .secrets, whichever has them. A first run creates .secrets if the inventory is a directory, and otherwise
          secrets. Shared.
      zkfs_subtree:
        type: str
        default: /app
        description: The znode that the hosts mount. Shared.
      zkfs_servers:
        type: str
        default: ""
        description: The HOST:PORT,... of an existing ensemble, which takes the place of the group zkservers. Shared.
      zkfs_tls:
        type: bool
        default: true
        description: Whether the ensemble of zkfs_servers uses TLS. The group zkservers always does. Shared.

      zkfs_passwords:
        type: dict
        default: {}
        description: >-
          Passwords of at least 16 characters, by the names of the logins admin, publisher, follower and writer. Each takes the
          place of the file LOGIN.password in zkfs_secrets. Shared.
      zkfs_old_passwords:
        type: dict
        default: {}
        description: The passwords that are being replaced. Each takes the place of the file LOGIN.old-password. Shared.
      zkfs_ca_certificate:
        type: str
        default: ""
        description: The CA certificates that all hosts trust, as PEM. It takes the place of the file ca.pem. Shared.
      zkfs_ca_key:
        type: str
        default: ""
        description: >-
          The unencrypted key of the first CA certificate, as PEM. It takes the place of the file ca.key. Without a key, the
          playbook issues no certificates. Shared.
      zkfs_old_ca_certificate:
        type: str
        default: ""
        description: The CA certificates that are being replaced. It takes the place of the file old-ca.pem. Shared.
      zkfs_certificate:
        type: str
        default: ""
        description: >-
          The host's unencrypted key, its certificate and any intermediate certificates, as PEM. It takes the place of the file
          HOST.pem, and the playbook never renews it.
      zkfs_certificate_days:
        type: int
        default: 365
        description: For how many days an issued certificate is valid. Shared.
      zkfs_renewal_days:
        type: int
        default: 90
        description: A run renews the issued certificates that expire within this many days. Shared.
      zkfs_allow_retired:
        type: bool
        default: false
        description: >-
          Whether the run may admit a password or a CA that an earlier run has replaced. Pass it with -e, for example after you have
          restored a backup whose ACLs have an earlier password. Shared.

      zkserver_id:
        type: int
        description: The N of a server's server.N line. Every server needs one, and it never changes.
      zkserver_address:
        type: str
        default: ""
        description: >-
          The name or IPv4 address under which all hosts reach a server; by default, its name in the inventory. It never changes.
      zkserver_data_dir:
        type: str
        default: /var/lib/zkserver
        description: The server's dataDir. The playbook moves no data, and refuses a server whose zoo.cfg names another directory.
      zkserver_data_log_dir:
        type: str
        default: ""
        description: The server's dataLogDir, for the transaction log; by default, its dataDir.
      zkserver_settings:
        type: dict
        default: {}
        description: >-
          Further keys of zoo.cfg. They can override tickTime, initLimit, syncLimit, checkRestoredWatches and
          autopurge.retainTime, but not the keys for directories, members, logins, ACLs and TLS.
      zkserver_timeout:
        type: int
        default: 300
        description: How many seconds a run waits for a server to catch up.
      zkserver_ignored_findings:
        type: list
        elements: str
        default: []
        description: The findings of zkserver check --strict that do not fail the run.

      zkfs_mount_point:
        type: str
        default: /mnt/zk
        description: Where a publisher or a follower mounts the subtree. Use only letters, digits and underscores.
      zkfs_writer_mount_point:
        type: str
        default: /mnt/zk_shared
        description: Where a writer mounts the subtree's directory shared. Use only letters, digits and underscores.
      zkfs_mount_options:
        type: list
        elements: str
        default: []
        description: Further options for the host's mounts, such as session_timeout=30.
      zkfs_ignored_findings:
        type: list
        elements: str
        default: []
        description: >-
          The findings of zkfsctl check --strict that do not fail the run. The run always accepts unusable-server and
          empty-sample. With zkfs_servers it also accepts open-root, and without TLS it accepts cleartext-login.
      zkfs_follow:
        type: list
        elements: dict
        description: >-
          The files and directories that a follower installs. The run removes the units of entries that you delete. It keeps a
          copy of what a new entry will replace in /var/lib/zkfs-hosts/originals.
        default:
          - name: nginx
            source: web/nginx.conf
            group: web/rollout
            to: /etc/nginx/nginx.conf
            check: nginx -t -q -c "$ZKFS_FILE"
            reload: zkfs-reload-nginx /run/nginx.pid zkfs-reload-unit nginx
            verify: curl -fsS -o /dev/null http://localhost/
            packages: [nginx, curl]
            service: nginx
        options:
          name:
            type: str
            required: true
            description: The follower runs as the unit zkfsctl-follow-NAME.
          source:
            type: str
            required: true
            description: The published file or directory, relative to the mount point.
          group:
            type: str
            default: ""
            description: The directory of the rollout's group, relative to the mount point; by default, rollouts/NAME.
          to:
            type: str
            required: true
            description: The absolute path at which the follower installs the source. Its directory must exist.
          check:
            type: str
            default: ""
            description: A shell script that must accept the new version, $ZKFS_FILE.
          reload:
            type: str
            default: ""
            description: A shell script that reloads the service, and fails if the service rejects the version.
          verify:
            type: str
            default: ""
            description: A shell script that must succeed after the reload.
          options:
            type: list
            elements: str
            default: []
            description: Further arguments of zkfsctl follow, such as --mode=640 or --parallel=5.
          packages:
            type: list
            elements: str
            default: []
            description: Packages of the distribution, which the run installs before it starts a new or changed follower.
          service:
            type: str
            default: ""
            description: A service that the run starts at the same time, and after which the follower starts at boot.
