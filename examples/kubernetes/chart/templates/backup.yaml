{{- if .Values.backup.enabled }}
{{- with .Values.backup }}
# Runs beside zk-0, and requests a snapshot through the control socket on its volume. So it needs no login, and no data cross the network.
apiVersion: batch/v1
kind: CronJob
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-backup") }}
spec:
  schedule: {{ quote .schedule }}
  suspend: {{ or .suspend $.Values.diagnosticMode.enabled false }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that cannot be scheduled must fail, or it would block all later ones.
      activeDeadlineSeconds: 1800
      {{- with .ttlSecondsAfterFinished }}
      # Even a finished pod keeps the claim data-zk-0 from being deleted.
      ttlSecondsAfterFinished: {{ int . }}
      {{- end }}
      template:
        {{- include "zkfs.podMetadata" (list $ "zk-backup" .) | nindent 8 }}
        spec:
          {{- include "zkfs.auxiliaryPod" $ | nindent 10 }}
          restartPolicy: Never
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {statefulset.kubernetes.io/pod-name: zk-0}
          containers:
            - name: backup
              {{- include "zkfs.auxiliaryContainer" $ | nindent 14 }}
              command:
                - sh
                - -ec
                - |
                  umask 077
                  cd /backups
                  printf 'dataDir=/data\nclientPort=2181\n' >/dev/shm/zoo.cfg
                  # A member without a leader may have stale data, which must not displace a good backup.
                  zkserver status /dev/shm/zoo.cfg | tee /dev/shm/status
                  grep -qE '^Mode: (leader|follower)' /dev/shm/status
                  snapshot=$(zkserver snapshot /dev/shm/zoo.cfg)
                  find . -maxdepth 1 -name '.zk-partial.*' -mmin +30 -delete
                  partial=$(mktemp .zk-partial.XXXXXX)
                  trap 'rm -f "$partial"' EXIT
                  dd if="$snapshot" of="$partial" bs=1M oflag=dsync status=none
                  # Prints the database id in a snapshot's header. A database has none until it has stored user data.
                  read_id() { od -An -v -tx1 -N16 "$1" | tr -d ' ' | sed -nE 's/^5a4b534e.{8}([0-7].{15})$/\1/p'; }
                  own_id=$(read_id "$partial")
                  mv -v "$partial" "zk-$(date -u +%Y%m%dT%H%M%SZ).snapshot"
                  sync .
                  # The backups of another database stay, because the ensemble may have lost its data.
                  for file in zk-????????T??????Z.snapshot; do
                    case $(read_id "$file") in "" | "$own_id") echo "$file" ;; esac
                  done | head -n -{{ int .keep }} | xargs -r rm -v
              volumeMounts:
                - {name: data, mountPath: /data}
                - {name: backups, mountPath: /backups}
          volumes:
            - name: data
              persistentVolumeClaim: {claimName: data-zk-0}
            - name: backups
              persistentVolumeClaim: {claimName: {{ quote .existingClaim }}}
---
# Scale it to one to fetch a backup, and back to zero: its pod can keep the claim from the next job's node.
apiVersion: apps/v1
kind: Deployment
{{ include "zkfs.metadata" (dict "root" $ "name" "zk-backup-reader") }}
spec:
  replicas: 0
  selector:
    matchLabels: {app: zk-backup-reader}
  template:
    {{- include "zkfs.podMetadata" (list $ "zk-backup-reader" .) | nindent 4 }}
    spec:
      {{- include "zkfs.auxiliaryPod" $ | nindent 6 }}
      terminationGracePeriodSeconds: 1
      # A claim that binds to its first pod must do so where the jobs run.
      affinity:
        podAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {statefulset.kubernetes.io/pod-name: zk-0}
      containers:
        - name: reader
          {{- include "zkfs.auxiliaryContainer" $ | nindent 10 }}
          command: [sleep, infinity]
          workingDir: /backups
          volumeMounts:
            - {name: backups, mountPath: /backups, readOnly: true}
      volumes:
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote .existingClaim }}}
{{- end }}
{{- end }}
