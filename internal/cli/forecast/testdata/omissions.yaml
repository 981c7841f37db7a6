# Manifests from which the property test removes fields. Each value is one whose removal would do the most harm.
replicaSet:
  replicas: 4
  quorum: {voters: 1, mode: Combined}
  storage: {size: 1Gi, retention: Retain}
  clientAccess: Open
  rack: {enabled: true, topologyKey: zone}
  defaults: {minInSyncReplicas: 3, replicationFactor: 4, flush: Always, autoCreateTopics: true, partitions: 2, partitionObjects: None}
  transactions: {idExpiration: 30d, maxTimeout: 1h}
  config:
    log.retention.hours: 720
    log.cleaner.delete.retention.ms: 604800000
    log.cleaner.min.compaction.lag.ms: 3600000
    log.message.timestamp.type: LogAppendTime
    offsets.retention.minutes: 43200
    message.max.bytes: 2000000
  tieredStorage:
    provider: S3
    bucket: acme
    prefix: prod
    deletionDelay: 1d
    backup: {enabled: true, interval: 1m, keep: 30d}
  authorization: {mode: Enforce, superUsers: ["User:admin"]}
  networkPolicy:
    enabled: true
    adminPeers: [{podSelector: {matchLabels: {app: admin}}}]
    meshPeers: [{podSelector: {matchLabels: {app: mesh}}}]
    metricsPeers: [{podSelector: {matchLabels: {app: prometheus}}}]
  listeners:
  - name: scram
    port: 9092
    tls: false
    authentication: [ScramSHA256]
    networkPolicyPeers: [{podSelector: {matchLabels: {app: shop}}}]
  - name: mutual
    port: 9097
    type: LoadBalancer
    tls: true
    authentication: [Certificate]
    clientCA: {name: partners}
    service:
      loadBalancerClass: example.com/private
      loadBalancerSourceRanges: [192.0.2.0/24]
      annotations: {service.beta.kubernetes.io/aws-load-balancer-scheme: internal, team: data}
  - name: sso
    port: 9098
    tls: true
    authentication: [OIDC]
    oidc:
      issuer: https://sso.example.com
      keysURL: https://keys.example.com
      audiences: [kafka]
      audienceClaim: client_id
      principal: {claim: sub, prefix: sso/}
      fallbackPrincipal: {claim: azp, prefix: app/}
topics:
  timed:
    partitions: 1
    replicationFactor: 4
    minInSyncReplicas: 4
    uncleanLeaderElection: false
    deletionPolicy: Retain
    partitionObjects: All
    retention: {time: 365d, size: 1Ti}
    config: {flush.messages: 1, segment.ms: 60000}
  compacted:
    partitions: 1
    replicationFactor: 3
    config: {cleanup.policy: compact, retention.ms: -1, delete.retention.ms: 2592000000, min.compaction.lag.ms: 86400000}
  tiered:
    partitions: 1
    replicationFactor: 3
    tiering: {mode: Enabled, localRetention: {time: 1h, size: 1Gi}}
  inheriting:
    partitions: 1
    replicationFactor: 3
