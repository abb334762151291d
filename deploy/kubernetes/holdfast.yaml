# Three peers with stable names and volumes. They need a secret named holdfast; docs/install.md says how to create
# it, and how to scale and upgrade.
#
# Each peer finds the others by the names of the headless service, whatever addresses they have.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-peers
  labels: { app.kubernetes.io/name: holdfast }
spec:
  clusterIP: None
  publishNotReadyAddresses: true # peers that are starting must find one another to become ready
  selector: { app.kubernetes.io/name: holdfast }
  ports:
    - { name: cluster, port: 9096 }
    - { name: ipfs, port: 4001 }
---
# The HTTP APIs of the peers that can accept writes or, without a quorum, of those that can serve reads.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  selector: { app.kubernetes.io/name: holdfast }
  ports:
    - { name: restapi, port: 9094 }
    - { name: proxy, port: 9095 }
    - { name: pinsvc, port: 9097 }
    - { name: gateway, port: 8080 }
---
# Node drains and rollout.sh evict one peer at a time, which keeps the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # or two crashing pods could never be replaced
  selector:
    matchLabels: { app.kubernetes.io/name: holdfast }
---
# Lets a stopping pod check whether its StatefulSet was scaled down.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [holdfast], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast }
subjects:
  - { kind: ServiceAccount, name: holdfast }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels: { app.kubernetes.io/name: holdfast }
spec:
  serviceName: holdfast-peers
  replicas: 3 # update this after "kubectl scale", or the next apply undoes it
  podManagementPolicy: Parallel # a peer that waits for others must not keep them from starting
  # With Parallel, a RollingUpdate stops a pod although another is down, which loses the quorum of three.
  # rollout.sh replaces the pods through the disruption budget instead.
  updateStrategy: { type: OnDelete }
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  selector:
    matchLabels: { app.kubernetes.io/name: holdfast }
  template:
    metadata:
      labels: { app.kubernetes.io/name: holdfast }
    spec:
      serviceAccountName: holdfast
      automountServiceAccountToken: true
      enableServiceLinks: false
      # A restart takes seconds. A pod that was scaled down has this long to drain.
      terminationGracePeriodSeconds: 86400
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: holdfast }
      containers:
        - name: peer
          image: holdfast:latest
          imagePullPolicy: IfNotPresent
          args: [daemon]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: CLUSTER_PEERNAME, value: $(POD_NAME) }
            - { name: CLUSTER_INIT, value: "true" }
            - { name: CLUSTER_FOUNDER, value: holdfast-0 }
            - { name: CLUSTER_JOIN, value: "/dns4/holdfast-0.holdfast-peers/tcp/9096,/dns4/holdfast-1.holdfast-peers/tcp/9096,/dns4/holdfast-2.holdfast-peers/tcp/9096" }
            - { name: CLUSTER_SECRET_FILE, value: /run/secrets/holdfast/cluster_secret }
            - { name: CLUSTER_HTTP_USERS_FILE, value: /run/secrets/holdfast/http_users }
            - { name: CLUSTER_CLUSTER_LISTEN, value: /ip4/0.0.0.0/tcp/9096 }
            - { name: CLUSTER_CLUSTER_ANNOUNCE, value: /dns4/$(POD_NAME).holdfast-peers/tcp/9096 }
            - { name: CLUSTER_RESTAPI_LISTEN, value: /ip4/0.0.0.0/tcp/9094 }
            - { name: CLUSTER_IPFSPROXY_LISTEN, value: /ip4/0.0.0.0/tcp/9095 }
            - { name: CLUSTER_PINSVC_LISTEN, value: /ip4/0.0.0.0/tcp/9097 }
            - { name: CLUSTER_IPFS_GATEWAY_LISTEN, value: /ip4/0.0.0.0/tcp/8080 }
            - { name: CLUSTER_IPFS_GATEWAY_AUTH, value: "true" } # false makes all content readable through the gateway
            - { name: CLUSTER_IPFS_SWARM, value: /ip4/0.0.0.0/tcp/4001 }
            - { name: CLUSTER_IPFS_ANNOUNCE, value: /dns4/$(POD_NAME).holdfast-peers/tcp/4001 }
            - { name: CLUSTER_IPFS_PUBLIC, value: "false" }
            - { name: CLUSTER_LOG_FORMAT, value: json }
            - { name: CLUSTER_CREDENTIALS_FILE, value: /run/secrets/holdfast/http_users }
            - { name: CLUSTER_FORCE_HTTP, value: "true" }
          ports:
            - { name: restapi, containerPort: 9094 }
            - { name: proxy, containerPort: 9095 }
            - { name: cluster, containerPort: 9096 }
            - { name: pinsvc, containerPort: 9097 }
            - { name: gateway, containerPort: 8080 }
            - { name: ipfs, containerPort: 4001 }
          # "alive" checks only the process, because a restart cannot bring back a leader. "serving" keeps requests
          # away from a peer that cannot accept writes, unless no peer can.
          startupProbe:
            exec: { command: [cluster-service, health, alive] }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
            terminationGracePeriodSeconds: 90 # a hung peer must be killed
          readinessProbe:
            exec: { command: [cluster-service, health, serving, --peers, "http://holdfast-peers:9094"] }
            periodSeconds: 5
            timeoutSeconds: 5
            successThreshold: 3 # a restarted peer has taken part for 10 s before the budget lets the next one go
          livenessProbe:
            exec: { command: [cluster-service, health, alive] }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
            terminationGracePeriodSeconds: 90
          # After a scale-down, drain and leave the cluster first. Otherwise this returns at once.
          lifecycle:
            preStop:
              exec: { command: [cluster-service, leave, --if-scaled-down] }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 2Gi } # the peer keeps its heap within this limit
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: secrets, mountPath: /run/secrets/holdfast, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: { sizeLimit: 1Gi } }
        - { name: secrets, secret: { secretName: holdfast, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 100Gi }
