---
namespace: zkfs
name: hosts
# scripts/make-collection fills in the version of the source tree.
version: 0.0.0
readme: README.md
authors: [The zkfs project]
description: Deploys ZooKeeper servers, zkfs mounts and configuration followers, and keeps them safe
# The project has no public repository, but the schema of this file requires the key.
repository: ""
license: [Apache-2.0]
tags: [infrastructure, linux, zookeeper]
build_ignore: [.ansible-lint, "*__pycache__*"]
