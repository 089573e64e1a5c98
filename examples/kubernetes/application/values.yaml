# Values of the chart for web.yaml.
mount:
  # Group 2181 may write.
  options: [gid=2181, umask=002]
volumes:
  - {path: /apps/web, namespace: web, claim: tree}
