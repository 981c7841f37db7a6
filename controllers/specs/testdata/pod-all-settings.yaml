metadata:
  annotations:
    note: b
    replication.highwater.dev/rack-key: example.com/rack
    replication.highwater.dev/restarted-at: "2026-01-31T12:00:00Z"
    replication.highwater.dev/revision: v2-23e1c84bbb9b8d56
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
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - preference:
          matchFields:
          - key: metadata.name
            operator: In
            values:
            - a
        weight: 5
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        - matchExpressions:
          - key: pool
            operator: In
            values:
            - kafka
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector: {}
        namespaceSelector: {}
        topologyKey: region
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchExpressions:
            - key: tier
              operator: Exists
            matchLabels:
              app: db
          matchLabelKeys:
          - a
          mismatchLabelKeys:
          - b
          namespaces:
          - db
          topologyKey: host
        weight: 7
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: highwater
              replication.highwater.dev/replicaset: logs
              replication.highwater.dev/serves: clients
          topologyKey: example.com/rack
        weight: 20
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
    - name: HIGHWATER_LOG_LEVEL
      value: debug
    - name: A
      valueFrom:
        fieldRef:
          fieldPath: spec.nodeName
    - name: B
      valueFrom:
        resourceFieldRef:
          divisor: 1Mi
          resource: limits.memory
    - name: C
      valueFrom:
        configMapKeyRef:
          key: k
          name: c
          optional: true
    - name: D
      valueFrom:
        secretKeyRef:
          key: k
          name: s
    - name: HIGHWATER_RACK_FILE
      value: /etc/podinfo/rack
    - name: HIGHWATER_MIRRORS_FILE
      value: /etc/highwater-mirrors/mirrors.json
    image: example.com/own:v2
    imagePullPolicy: Always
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
  imagePullSecrets:
  - name: registry
  nodeSelector:
    disk: ssd
  priorityClassName: high
  securityContext:
    fsGroup: 2000
    fsGroupChangePolicy: Always
    runAsGroup: 0
    runAsNonRoot: true
    runAsUser: 1000
    seccompProfile:
      type: RuntimeDefault
    supplementalGroups:
    - 3000
  serviceAccountName: kafka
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
      - fieldRef:
          apiVersion: v1
          fieldPath: metadata.annotations['replication.highwater.dev/rack']
        path: rack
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
