metadata:
  annotations:
    replication.highwater.dev/format-permit: 0QAAAAAAAAAAAAAAAAAAAA
    replication.highwater.dev/revision: v2-ec7df7e476d4ecf5
    replication.highwater.dev/secure-defaults: "true"
  labels:
    app.kubernetes.io/component: data
    app.kubernetes.io/instance: logs
    app.kubernetes.io/managed-by: highwater-operator
    app.kubernetes.io/name: highwater
    replication.highwater.dev/node-id: "0"
    replication.highwater.dev/replicaset: logs
    replication.highwater.dev/replicaset-uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
    replication.highwater.dev/restricted-metrics: "true"
    replication.highwater.dev/role: data
    replication.highwater.dev/serves: clients
  name: logs-0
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
              replication.highwater.dev/serves: clients
          topologyKey: topology.kubernetes.io/zone
        weight: 20
  automountServiceAccountToken: false
  containers:
  - command:
    - /highwater-node
    - run
    - --config=/etc/highwater/node.yaml
    - --node-id=0
    - --roles=data
    - --directory-id=0QAAAAAAAAAAAAAAAAAAAA
    - --data-dir=/var/lib/highwater/data
    - --metadata-dir=/var/lib/highwater/metadata
    - --format-permit-file=/etc/podinfo/format-permit
    - --termination-log=/dev/termination-log
    - --listener-http=0.0.0.0:9095
    - --listener-internal=0.0.0.0:9094
    - --advertised-internal=logs-0.logs-nodes.team.svc:9094
    - --client-listener=name=CLIENT_9096,address=0.0.0.0:9096,advertised=logs-0.logs-nodes.team.svc:9096,tls=true,mechanism=SCRAM-SHA-512
    - --replicaset=team/logs
    - --tls-dir=/etc/highwater-tls
    - --peer-tls=require
    - --authorization=enforce
    env:
    - name: HIGHWATER_MIRRORS_FILE
      value: /etc/highwater-mirrors/mirrors.json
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
    - containerPort: 9094
      name: internal
      protocol: TCP
    - containerPort: 9096
      name: client-9096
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
        memory: 256Mi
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
    - mountPath: /etc/highwater-mirrors
      name: mirrors
      readOnly: true
    - mountPath: /etc/highwater-tls
      name: tls
      readOnly: true
  enableServiceLinks: false
  hostname: logs-0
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
        replication.highwater.dev/serves: clients
    maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: data
    persistentVolumeClaim:
      claimName: data-logs-0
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
  - name: mirrors
    secret:
      defaultMode: 288
      items:
      - key: mirrors.json
        path: mirrors.json
      optional: true
      secretName: logs-mirrors
  - name: tls
    secret:
      defaultMode: 288
      secretName: logs-0-tls
status: {}
