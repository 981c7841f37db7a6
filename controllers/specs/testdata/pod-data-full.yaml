metadata:
  annotations:
    note: b
    replication.highwater.dev/revision: v2-6faea155fa3ebe55
    replication.highwater.dev/secure-defaults: "true"
  labels:
    app.kubernetes.io/component: data
    app.kubernetes.io/instance: logs
    app.kubernetes.io/managed-by: highwater-operator
    app.kubernetes.io/name: highwater
    replication.highwater.dev/node-id: "2"
    replication.highwater.dev/replicaset: logs
    replication.highwater.dev/replicaset-uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
    replication.highwater.dev/role: data
    replication.highwater.dev/serves: clients
    team: a
  name: logs-2
  namespace: team
  ownerReferences:
  - apiVersion: replication.highwater.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: ReplicaSet
    name: logs
    uid: 0b7b7d2c-5a8e-4d3c-9a55-1f0de4f3c001
spec:
  automountServiceAccountToken: false
  containers:
  - command:
    - /highwater-node
    - run
    - --config=/etc/highwater/node.yaml
    - --node-id=2
    - --roles=data
    - --directory-id=0QAAAAAAAAAAAAAAAAAAAg
    - --data-dir=/var/lib/highwater/data
    - --metadata-dir=/var/lib/highwater/metadata
    - --format-permit-file=/etc/podinfo/format-permit
    - --termination-log=/dev/termination-log
    - --listener-http=0.0.0.0:9095
    - --listener-internal=0.0.0.0:9094
    - --advertised-internal=logs-2.logs-nodes.team.svc:9094
    - --listener-external=0.0.0.0:9092
    - --advertised-external=logs-2.logs-nodes.team.svc:9092
    env:
    - name: HIGHWATER_MIRRORS_FILE
      value: /etc/highwater-mirrors/mirrors.json
    image: example.com/own:v2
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
    - containerPort: 9092
      name: external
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
      limits:
        memory: 1Gi
      requests:
        cpu: 100m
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
  enableServiceLinks: false
  hostname: logs-2
  nodeSelector:
    disk: ssd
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
  tolerations:
  - key: dedicated
    operator: Exists
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/name: highwater
        replication.highwater.dev/replicaset: logs
        replication.highwater.dev/serves: clients
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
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
      claimName: data-logs-2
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
status: {}
