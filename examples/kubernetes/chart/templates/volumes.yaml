{{- range .Values.volumes }}
---
# Pods wait until the path is a directory. Unlike a local volume, a hostPath is resolved again when a container restarts.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: zkfs.{{ .namespace }}.{{ .claim }}
spec:
  hostPath: {path: {{ print "/run/zkfs/tree" .path | quote }}, type: Directory}
  claimRef: {namespace: {{ quote .namespace }}, name: {{ quote .claim }}}
  persistentVolumeReclaimPolicy: Retain
  storageClassName: ""
  accessModes: [ReadWriteMany]
  # Required, but not enforced.
  capacity: {storage: 1Mi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ quote .claim }}
  namespace: {{ quote .namespace }}
spec:
  volumeName: zkfs.{{ .namespace }}.{{ .claim }}
  storageClassName: ""
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Mi}
{{- end }}
