# Three peers. The cluster is insecure until you lock it (README.md), so the NetworkPolicy admits only this namespace.
apiVersion: v1
kind: Namespace
metadata:
  name: orion
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: peers, namespace: orion }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: orion-peer }
  ingress:
    - from:
        - podSelector: {}
---
apiVersion: v1
kind: ConfigMap
metadata: { name: cluster, namespace: orion }
data:
  cluster.toml: |
    [cluster]
    name = "home"
    insecure = true
    discovery = false

    [[peer]]
    id = "peer-0"
    api = "http://peer-0.peers.orion.svc.cluster.local:6060"
    raft = "peer-0.peers.orion.svc.cluster.local:7060"

    [[peer]]
    id = "peer-1"
    api = "http://peer-1.peers.orion.svc.cluster.local:6060"
    raft = "peer-1.peers.orion.svc.cluster.local:7060"

    [[peer]]
    id = "peer-2"
    api = "http://peer-2.peers.orion.svc.cluster.local:6060"
    raft = "peer-2.peers.orion.svc.cluster.local:7060"
---
apiVersion: v1
kind: Service
metadata: { name: peers, namespace: orion }
spec:
  clusterIP: None
  # Peers become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: orion-peer }
  ports:
    - { name: api, port: 6060 }
    - { name: raft, port: 7060 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: peers, namespace: orion }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: orion-peer }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: peer, namespace: orion }
spec:
  # Must match cluster.toml. Scaling does not change the Raft membership.
  replicas: 3
  serviceName: peers
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: orion-peer }
  template:
    metadata:
      labels: { app.kubernetes.io/name: orion-peer }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app.kubernetes.io/name: orion-peer }
      containers:
        - name: peer
          image: localhost/orion:0.6.0 # Replace it with the name in your registry.
          args: [peer, start, --config=/etc/orion/cluster.toml, --id=$(POD_NAME), --data-dir=/var/lib/orion/peer]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: api, containerPort: 6060 }
            - { name: raft, containerPort: 7060 }
          readinessProbe:
            timeoutSeconds: 5
            httpGet:
              scheme: HTTP # HTTPS after `orion cluster lock`
              path: /readyz
              port: 6060
              # An insecure peer refuses unknown host names.
              httpHeaders: [{ name: Host, value: localhost }]
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/orion }
            - { name: config, mountPath: /etc/orion, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: config
          configMap: { name: cluster }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
