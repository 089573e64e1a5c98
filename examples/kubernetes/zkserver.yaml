# Generated from chart/templates/zkserver.yaml by scripts/render-manifests.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zk
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: zkserver}
---
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: zk
spec:
  selector: {app: zkserver}
  ports:
    - {name: client, port: 2181}
---
# DNS names for the members, which must reach each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: zk-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: zkserver}
  ports:
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
---
# The ensemble, with a volume for each member. Read docs/kubernetes.md before you scale it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
spec:
  serviceName: zk-members
  replicas: 3
  # No pod is ready before a majority runs. Updates are still rolling.
  podManagementPolicy: Parallel
  # A replaced pod has a new address. DNS caches must drop the old one before the next pod is replaced.
  minReadySeconds: 35
  selector:
    matchLabels: {app: zkserver}
  template:
    metadata:
      labels:
        app: zkserver
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: zkserver}
      terminationGracePeriodSeconds: 65
      containers:
        - name: zkserver
          image: zkserver:0.10.0
          env:
            # A pod's ordinal selects its line: zk-0 is server.1.
            - name: ZOO_SERVERS
              value: >-
                server.1=zk-0.zk-members:2888:3888
                server.2=zk-1.zk-members:2888:3888
                server.3=zk-2.zk-members:2888:3888
            # A sole member is an ensemble too, so that others can join it.
            - {name: ZOO_STANDALONE_ENABLED, value: "false"}
            - {name: ZOO_CFG_EXTRA, value: "clientPort=2181"}
            # Snapshots and log on one disk.
            - {name: ZOO_DATA_LOG_DIR, value: /data}
            # The image, like Apache's, does not purge by default.
            - {name: ZOO_AUTOPURGE_PURGEINTERVAL, value: "1"}
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: admin, containerPort: 8080}
          # Sessions time out from the moment that a server leads, so the Service must follow well within their timeout.
          readinessProbe:
            httpGet: {path: /ready, port: admin}
            periodSeconds: 1
            failureThreshold: 5
          livenessProbe:
            httpGet: {path: /live, port: admin}
            periodSeconds: 10
            failureThreshold: 6
            # A server that hangs is of no use to the quorum, so it keeps the default grace period.
            terminationGracePeriodSeconds: 30
          # The Service must drop the pod before its clients reconnect, or they wait on a dead address.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "40"]
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
