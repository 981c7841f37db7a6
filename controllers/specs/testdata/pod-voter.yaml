metadata:
  annotations:
    replication.highwater.dev/format-permit: 0QAAAAAAAAAAAAAAAAAD6A
    replication.highwater.dev/revision: v2-dc667de6ba678b16
    replication.highwater.dev/secure-defaults: "true"
  labels:
    app.kubernetes.io/component: voter
    app.kubernetes.io/instance: logs
    app.kubernetes.io/managed-by: highwater-operator
    app.kubernetes.io/name: highwater
    replication.highwater.dev/node-id: "1000"
    replication.highwater.dev/replicaset: logs
    replication.highwater.dev/replicaset-uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
    replication.highwater.dev/role: voter
  name: logs-1000
  namespace: team
  ownerReferences:
  - apiVersion: replication.highwater.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: ReplicaSet
    name: logs
    uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: highwater
              replication.highwater.dev/replicaset: logs
              replication.highwater.dev/role: voter
          topologyKey: topology.kubernetes.io/zone
        weight: 20
  automountServiceAccountToken: false
  containers:
  - command:
    - /highwater-node
    - run
    - --config=/etc/highwater/node.yaml
    - --node-id=1000
    - --roles=voter
    - --directory-id=0QAAAAAAAAAAAAAAAAAD6A
    - --data-dir=/var/lib/highwater/data
    - --metadata-dir=/var/lib/highwater/metadata
    - --format-permit-file=/etc/podinfo/format-permit
    - --termination-log=/dev/termination-log
    - --listener-http=0.0.0.0:9095
    - --listener-controller=0.0.0.0:9093
    - --advertised-controller=logs-1000.logs-nodes.team.svc:9093
    - --await-permit-withdrawal
    image: example.com/highwater:v1
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 6
      httpGet:
        path: /livez
        port: http
        scheme: HTTP
      periodSeconds: 10
      successThreshold: 1
      timeoutSeconds: 5
    name: node
    ports:
    - containerPort: 9095
      name: http
      protocol: TCP
    - containerPort: 9093
      name: controller
      protocol: TCP
    readinessProbe:
      failureThreshold: 2
      httpGet:
        path: /readyz
        port: http
        scheme: HTTP
      periodSeconds: 2
      successThreshold: 1
      timeoutSeconds: 2
    resources:
      requests:
        cpu: 50m
        memory: 128Mi
    securityContext:
      allowPrivilegeEscalation: false
      capabilities:
        drop:
        - ALL
      readOnlyRootFilesystem: true
      runAsNonRoot: true
      seccompProfile:
        type: RuntimeDefault
    startupProbe:
      failureThreshold: 600
      httpGet:
        path: /livez
        port: http
        scheme: HTTP
      periodSeconds: 1
      successThreshold: 1
      timeoutSeconds: 2
    terminationMessagePath: /dev/termination-log
    terminationMessagePolicy: File
    volumeMounts:
    - mountPath: /var/lib/highwater
      name: data
    - mountPath: /etc/highwater
      name: config
      readOnly: true
    - mountPath: /etc/podinfo
      name: podinfo
      readOnly: true
  enableServiceLinks: false
  hostname: logs-1000
  securityContext:
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  subdomain: logs-nodes
  terminationGracePeriodSeconds: 60
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: highwater
        replication.highwater.dev/replicaset: logs
        replication.highwater.dev/role: voter
    maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-logs-1000
  - configMap:
      name: logs-nodes
    name: config
  - downwardAPI:
      items:
      - fieldRef:
          apiVersion: v1
          fieldPath: metadata.annotations['replication.highwater.dev/format-permit']
        path: format-permit
    name: podinfo
status: {}
