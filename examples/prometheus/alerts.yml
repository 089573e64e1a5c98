# Prometheus alerting rules for zkserver and zkfs. Add this file to rule_files in prometheus.yml.
# Lower the thresholds if your certificates are renewed later than 14 days before they expire.
groups:
  - name: zookeeper-certificates
    rules:
      - alert: ZooKeeperCertificateExpiresSoon
        expr: certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A TLS certificate of {{ $labels.instance }} expires in less than 14 days.
          description: Renew it. zkserver check-config and the server's log name the file.
      - alert: ZooKeeperCertificateExpiring
        expr: certificate_expiry_timestamp_seconds - time() < 86400
        labels:
          severity: critical
        annotations:
          summary: A TLS certificate of {{ $labels.instance }} has expired, or expires within a day.
          description: Peers refuse new connections after that. Renew it, and restart the server unless it reloads certificates.
      - alert: ZkfsCertificateExpiresSoon
        expr: zkfs_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The certificate of a mount on {{ $labels.instance }} expires in less than 14 days.
          description: The mount cannot reconnect after that. Replace the file that tls_cert names.
