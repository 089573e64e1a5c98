apiVersion: v2
name: zkfs
description: A ZooKeeper ensemble, and its tree as files on each node
version: 0.10.0
