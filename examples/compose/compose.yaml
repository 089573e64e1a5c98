# Three servers, and a mount of their tree that the host and other containers can use.
# docs/containers.md shows how to build the images and create the mount point, /srv/zkfs/tree.
name: zkfs

x-server: &server
  image: zkserver:0.10.0
  pull_policy: never
  restart: unless-stopped
  healthcheck:
    test: [CMD, zkserver-entrypoint, status]
    interval: 5s
    start_period: 60s

x-settings: &settings
  ZOO_SERVERS: server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181
  ZOO_AUTOPURGE_PURGEINTERVAL: 1

services:
  zk1:
    <<: *server
    environment:
      <<: *settings
      ZOO_MY_ID: 1
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["zk1-data:/data", "zk1-log:/datalog"]

  zk2:
    <<: *server
    environment:
      <<: *settings
      ZOO_MY_ID: 2
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["zk2-data:/data", "zk2-log:/datalog"]

  zk3:
    <<: *server
    environment:
      <<: *settings
      ZOO_MY_ID: 3
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["zk3-data:/data", "zk3-log:/datalog"]

  mount:
    image: zkfs:0.10.0
    pull_policy: never
    restart: unless-stopped
    command: ["zk1,zk2,zk3", /zk/tree, -o, "allow_other,keep_trying"]
    depends_on: [zk1, zk2, zk3]
    # The daemon needs root, the host's PID namespace and SYS_PTRACE to identify the processes of other containers.
    user: root
    pid: host
    cap_add: [SYS_ADMIN, SYS_PTRACE]
    devices: [/dev/fuse]
    security_opt: [apparmor=unconfined]
    # With rshared, the mount appears on the host, and in each container that has the volume /srv/zkfs:/zk:rslave.
    volumes: ["/srv/zkfs:/zk:rshared"]
    healthcheck:
      test: [CMD, zkfsctl, status, /zk/tree]
      interval: 5s
      start_period: 60s

volumes:
  zk1-data:
  zk1-log:
  zk2-data:
  zk2-log:
  zk3-data:
  zk3-log:
