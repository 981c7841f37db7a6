---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: topics.replication.highwater.dev
spec:
  group: replication.highwater.dev
  names:
    categories:
    - highwater
    kind: Topic
    listKind: TopicList
    plural: topics
    shortNames:
    - hwt
    singular: topic
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.topic
      name: Topic
      priority: 1
      type: string
    - jsonPath: .spec.replicaSetRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.partitions
      name: Partitions
      type: integer
    - jsonPath: .status.replicationFactor
      name: Replicas
      type: integer
    - jsonPath: .status.onlinePartitions
      name: Online
      type: integer
    - jsonPath: .status.inSyncPartitions
      name: In-Sync
      type: integer
    - jsonPath: .status.underMinISRPartitions
      name: Under-Min-ISR
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].reason
      name: Accepted
      type: string
    - jsonPath: .status.deletionPolicy
      name: Deletion
      priority: 1
      type: string
    - jsonPath: .status.partitionObjects
      name: Objects
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Topic is a Kafka topic hosted by a ReplicaSet. By default, it
          owns one Partition object for each of its partitions.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec is the desired state of the topic.
            properties:
              config:
                additionalProperties:
                  description: |-
                    ConfigValue is the value of a topic config in Kafka's text form. A manifest may also give it as a number, a boolean
                    or a list of strings.
                  x-kubernetes-preserve-unknown-fields: true
                description: |-
                  config holds Kafka topic configs. A value is a string, number, boolean or list of strings. A config that also has
                  a field here may be set in both places if the values agree. The operator validates config and reports errors in
                  the Accepted condition. A config that is removed returns to its default, unless that would delete records or lower
                  durability.
                maxProperties: 64
                type: object
              deletionPolicy:
                description: |-
                  deletionPolicy controls whether the Kafka topic and its records are deleted with this object (Delete) or kept
                  (Retain). Defaults to Retain. For an adopted topic, Delete stalls the Topic until the annotation
                  replication.highwater.dev/confirm-delete has its status.topicId.
                enum:
                - Retain
                - Delete
                type: string
              minInSyncReplicas:
                description: |-
                  minInSyncReplicas is the minimum ISR size for writes with acks=all (min.insync.replicas). Defaults to the
                  ReplicaSet's defaults.minInSyncReplicas.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              partitionObjects:
                description: |-
                  partitionObjects controls whether the operator creates a Partition object for each partition (All) or not (None).
                  Defaults to the ReplicaSet's defaults.partitionObjects. Changing it moves and deletes no records, and pinned
                  Partitions stay.
                enum:
                - All
                - None
                type: string
              partitions:
                description: |-
                  partitions is the number of partitions. Increasing it changes the partition that a key maps to. It cannot be
                  decreased, except to correct a spec that was rejected, or could not reach the cluster, before the topic grew.
                format: int32
                maximum: 2048
                minimum: 1
                type: integer
              readers:
                description: |-
                  readers shares the topic with tenants of the ReplicaSet. A User in such a namespace may then list the operations Read,
                  Describe and DescribeConfigs on this topic in its acls. Removing a reader, the field or this object ends that access
                  immediately, also on open connections.
                items:
                  description: TopicReader is a tenant with which a topic is shared.
                  properties:
                    namespace:
                      description: namespace is the tenant's namespace.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    namespaceUID:
                      description: |-
                        namespaceUID is the metadata.uid of the namespace. It is needed once the name has passed to another tenant.
                        Defaults to the first tenant with that name.
                      maxLength: 64
                      minLength: 1
                      type: string
                  required:
                  - namespace
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - namespace
                x-kubernetes-list-type: map
              replicaSetRef:
                description: |-
                  replicaSetRef references the ReplicaSet that hosts the topic. Immutable once status.origin is set, except that a
                  namespace can be added while the ReplicaSet is not found.
                properties:
                  name:
                    description: name of the ReplicaSet.
                    maxLength: 50
                    minLength: 1
                    type: string
                  namespace:
                    description: |-
                      namespace of the ReplicaSet. Defaults to that of this object. A ReplicaSet in another namespace must list this one
                      in spec.tenants.
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              replicationFactor:
                description: |-
                  replicationFactor is the number of replicas of each partition. Changing it starts a reassignment. Defaults to the
                  ReplicaSet's defaults.replicationFactor: 3, or its replicas if that is less. The default never removes a replica.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              restore:
                description: |-
                  restore creates the topic with the records and offsets of one in a backup. It never overwrites or adopts a topic
                  that exists. Once status.origin is set, it can be removed but not added. Once status.restore is set, only groups can
                  change.
                properties:
                  at:
                    description: |-
                      at selects the last restore point at or before a time, such as 2026-01-31T12:00:00Z. Defaults to the last deleted
                      topic that the brokers keep, else to the last restore point that has the topic, else to the current backup.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  from:
                    description: |-
                      from selects another cluster's backup, which the nodes read with the provider, endpoint and credentials of their own
                      bucket. A tenant cannot set it.
                    properties:
                      bucket:
                        description: bucket defaults to that of the ReplicaSet. The
                          provider Directory allows no other.
                        maxLength: 253
                        pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                        type: string
                        x-kubernetes-validations:
                        - message: 'S3 Express directory buckets do not list keys
                            in order: use a general purpose bucket'
                          optionalOldSelf: true
                          rule: '!(self.endsWith(''--x-s3'') || self.endsWith(''--xa-s3''))
                            || (oldSelf.hasValue() && oldSelf.value() == self)'
                      prefix:
                        description: prefix is that of the other cluster.
                        maxLength: 256
                        pattern: ^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$
                        type: string
                    required:
                    - prefix
                    type: object
                  groups:
                    description: |-
                      groups also restores the consumer groups' offsets for the topic; for a tenant, those of the groups with its prefix.
                      A group gets them while it has no members, and keeps any that it has committed for the new topic. The offsets
                      for a deleted topic that the brokers keep return in any case.
                    type: boolean
                  topic:
                    description: |-
                      topic is the name or id of a deleted Kafka topic, or the name of one in the backup. Defaults to the name of the new
                      topic. A tenant can name only a topic that has its prefix, and had it at the deletion or the restore point.
                    maxLength: 249
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                type: object
              retention:
                description: retention limits the age and size of each partition's
                  log.
                minProperties: 1
                properties:
                  size:
                    description: |-
                      size is the log size per partition above which the oldest segments are deleted (retention.bytes), such as 500Mi.
                      Defaults to no limit.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'retention.size must be above 0, from 1Ki to 8Ei: write
                        a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths
                        of a byte); for no limit, set retention.bytes: -1 in config
                        instead'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || ((type(self)
                        == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                        && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                        && !quantity(string(self)).isGreaterThan(quantity('8Ei')))
                  time:
                    description: time is how long a segment is kept after its newest
                      record (retention.ms), such as 90m or 7d. Defaults to 7d.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'retention.time must be at least 1s and below 100000d:
                        write a duration like 90m, 7d or 1d12h (units: ms, s, m, h
                        and whole days d); for no limit, set retention.ms: -1 in config
                        instead'
                      rule: self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$')
                        && duration(self.replace('d', 'h')) >= duration('1s')
                type: object
              tiering:
                description: |-
                  tiering keeps older records in the bucket of the ReplicaSet's tieredStorage, while retention applies to the whole
                  log. Set it to {} for the defaults. If it is removed, the topic stays tiered: only the mode DeleteRemoteData ends that.
                properties:
                  localRetention:
                    description: |-
                      localRetention limits the uploaded records that the brokers also keep on their volumes. It must not exceed retention,
                      which is the default.
                    minProperties: 1
                    properties:
                      size:
                        description: |-
                          size is the local size per partition above which the oldest uploaded segments leave the volume
                          (local.retention.bytes), such as 500Mi.
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'localRetention.size must be between 1Ki and 1Ei:
                            write a size like 500Mi, 10Gi or 10G (no trailing B; m
                            means thousandths of a byte)'
                          rule: (type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                            && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                            && !quantity(string(self)).isGreaterThan(quantity('1Ei'))
                      time:
                        description: time is how long an uploaded segment stays on
                          the volume after its newest record (local.retention.ms),
                          such as 6h.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'localRetention.time must be at least 1s and below
                            100000d: write a duration like 90m, 7d or 1d12h (units:
                            ms, s, m, h and whole days d)'
                          rule: self != '' && self.matches('^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$')
                            && duration(self.replace('d', 'h')) >= duration('1s')
                    type: object
                  mode:
                    description: |-
                      mode is Enabled, the default, to upload records (remote.storage.enable). ReadOnly stops uploading, also for the
                      backup, and keeps what was uploaded readable (remote.log.copy.disable). DeleteRemoteData ends tiering and deletes
                      the records that are only in the bucket (remote.log.delete.on.disable).
                    enum:
                    - Enabled
                    - ReadOnly
                    - DeleteRemoteData
                    maxLength: 16
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'localRetention applies only in the mode Enabled: remove
                    it'
                  rule: '!has(self.localRetention) || !has(self.mode) || self.mode
                    == ''Enabled'''
              topic:
                description: |-
                  topic is the name of the Kafka topic. Defaults to the name of the Topic object. Set it for names that Kubernetes
                  does not allow, such as those with capitals or underscores. Immutable once status.origin is set.
                maxLength: 249
                minLength: 1
                pattern: ^[a-zA-Z0-9._-]+$
                type: string
                x-kubernetes-validations:
                - message: topic names starting with __ are reserved for internal
                    topics
                  rule: '!self.startsWith(''__'')'
                - message: topic must not be . or ..
                  rule: self != '.' && self != '..'
              uncleanLeaderElection:
                description: |-
                  uncleanLeaderElection allows an out-of-sync replica to become leader when no in-sync or eligible replica is
                  available (unclean.leader.election.enable). This can lose acknowledged records. Defaults to false.
                type: boolean
            required:
            - partitions
            - replicaSetRef
            type: object
            x-kubernetes-validations:
            - message: minInSyncReplicas must not exceed replicationFactor
              rule: '!has(self.minInSyncReplicas) || !has(self.replicationFactor)
                || self.minInSyncReplicas <= self.replicationFactor'
          status:
            default:
              observedGeneration: 0
            description: status is the observed state of the topic.
            properties:
              asOf:
                description: asOf is the metadata log position that this status reflects.
                  It advances only when the status changes.
                properties:
                  epoch:
                    description: epoch is the quorum's leader epoch in which the record
                      was written.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  offset:
                    description: offset is the record's offset.
                    format: int64
                    type: integer
                required:
                - epoch
                - offset
                type: object
              clusterId:
                description: clusterId is the ID of the Kafka cluster that this status
                  describes.
                maxLength: 22
                type: string
              conditions:
                description: |-
                  conditions has the types Accepted, Ready, InSync, MinISRSatisfied, Intact, Reassigning, Reconciling and Stalled.
                  A compacted topic also has Compacted, and one that is tiered or backed up has UploadsCurrent once a leader reports.
                  One with a restore has Restored. QueueBlocked and Full are absent until they first become True.
                items:
                  x-kubernetes-map-type: atomic
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              config:
                additionalProperties:
                  type: string
                description: config holds the topic configs that are committed for
                  the topic; all others have their defaults.
                type: object
              deletionPolicy:
                description: |-
                  deletionPolicy is the effective policy: that of the spec, but Retain while Delete awaits its confirmation or the
                  Topic has no Partition.
                enum:
                - Retain
                - Delete
                type: string
              inSyncPartitions:
                description: inSyncPartitions is the number of partitions whose replicas
                  are all known to be in sync.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              managedConfigKeys:
                description: |-
                  managedConfigKeys lists the configs that this Topic has set and that may have another writer: those that a Mirror
                  copies, and the throttled-replicas configs. Removing one from the spec counts as an omission; the operator leaves the
                  others to their writer. On an adopted topic, * stands for all configs without another writer.
                items:
                  maxLength: 128
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              onlinePartitions:
                description: onlinePartitions is the number of partitions that are
                  known to have a leader, even if their spec is rejected.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              origin:
                description: origin is Created if the operator creates the topic for
                  this object, or Adopted if it already existed.
                enum:
                - Created
                - Adopted
                type: string
              partitionObjects:
                description: 'partitionObjects is the effective value: that of the
                  spec, or else the ReplicaSet''s default.'
                enum:
                - All
                - None
                type: string
              partitions:
                description: partitions is the number of partitions that the Kafka
                  topic has.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              readers:
                description: |-
                  readers lists the namespaces of the other tenants whose Users have a committed ACL for the topic. One that is removed
                  from spec.readers stays here until its access has ended.
                items:
                  maxLength: 63
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              readyPartitions:
                description: readyPartitions is the number of partitions that are
                  accepted and have a leader.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              reassigningPartitions:
                description: reassigningPartitions is the number of partitions with
                  a reassignment in progress.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              replicationFactor:
                description: 'replicationFactor is the effective value: that of the
                  spec, or else the default, or the higher one that is held.'
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              restore:
                description: restore is set once the topic has been created from a
                  backup.
                properties:
                  completedAt:
                    description: completedAt is when the operator observed that the
                      topic no longer needs the backup.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  missing:
                    description: missing names the records that the completed restore
                      lacks, such as "orders-0 offsets 100-199".
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 128
                    type: array
                    x-kubernetes-list-type: atomic
                  recoveryPoint:
                    description: recoveryPoint is a time up to which the backup has
                      all acknowledged records. It is unset if that is unknown.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  restorePoint:
                    description: |-
                      restorePoint is the time of the restore point, of the metadata in a backup without restore points, or of the
                      deletion that was undone.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - restorePoint
                type: object
              selector:
                description: selector is the label selector of the Partitions that
                  the operator creates for the Topic.
                maxLength: 128
                type: string
              topic:
                description: topic is the effective topic name.
                maxLength: 253
                type: string
              topicId:
                description: topicId is the Kafka topic ID. It is set once this object
                  manages the topic.
                maxLength: 22
                type: string
              underMinISRPartitions:
                description: underMinISRPartitions is the number of partitions that
                  are known to reject writes with acks=all.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              witnessUid:
                description: |-
                  witnessUid is the UID of one Partition that the Topic owns. If the Topic still owns it when it is finalized, the
                  Topic was not deleted with --cascade=orphan.
                maxLength: 128
                type: string
              worstPartitions:
                description: |-
                  worstPartitions lists up to 8 partitions with a problem, the most severe first. It has at least 1 for each kind
                  of problem that occurs.
                items:
                  description: UnhealthyPartition is a partition of a Topic that has
                    a problem.
                  properties:
                    assignment:
                      description: assignment lists the brokers that host a replica.
                      items:
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    index:
                      description: index is the partition number.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    isr:
                      description: isr lists the in-sync replicas.
                      items:
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    leader:
                      description: leader is the broker ID of the partition leader,
                        or -1 if there is no leader.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    problems:
                      description: problems lists the abnormal conditions that a Partition
                        object would show, the most severe first.
                      items:
                        description: PartitionProblem is an abnormal condition of
                          one partition.
                        properties:
                          message:
                            description: message describes the problem.
                            maxLength: 1024
                            type: string
                          reason:
                            description: reason is the condition's reason.
                            maxLength: 64
                            type: string
                          type:
                            description: type is the condition's type, such as InSync.
                            maxLength: 64
                            type: string
                        required:
                        - reason
                        - type
                        type: object
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - index
                  - leader
                  - problems
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'the topic name must have at most 249 characters: set spec.topic
            or shorten metadata.name'
          rule: has(self.spec.topic) || size(self.metadata.name) <= 249
        - fieldPath: .spec.replicaSetRef.name
          message: 'replicaSetRef.name is immutable once status.origin is set: create
            a Topic with another name and delete this one, which applies its deletionPolicy'
          rule: self.spec.replicaSetRef.name == oldSelf.spec.replicaSetRef.name ||
            (oldSelf.?status.observedGeneration.orValue(0) > 0 && !has(oldSelf.status.origin))
        - fieldPath: .spec.topic
          message: 'topic is immutable once status.origin is set: create a Topic with
            another name and delete this one, which applies its deletionPolicy'
          rule: (has(self.spec.topic) == has(oldSelf.spec.topic) && (!has(self.spec.topic)
            || self.spec.topic == oldSelf.spec.topic)) || (oldSelf.?status.observedGeneration.orValue(0)
            > 0 && !has(oldSelf.status.origin))
        - fieldPath: .spec.partitions
          message: 'partitions cannot be decreased: Kafka cannot remove a partition,
            and its records would be lost; create a new Topic with fewer partitions
            and copy the records'
          rule: self.spec.partitions >= oldSelf.spec.partitions || (oldSelf.?status.observedGeneration.orValue(0)
            > 0 && !has(oldSelf.status.origin)) || (has(oldSelf.status) && has(oldSelf.status.partitions)
            && self.spec.partitions >= oldSelf.status.partitions && has(oldSelf.status.conditions)
            && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason
            in ['Refused', 'InvalidSpec', 'ReplicaSetNotFound', 'OutsideGrant', 'MetadataUnavailable']))
        - fieldPath: .spec.replicaSetRef.namespace
          message: 'replicaSetRef.namespace is immutable once status.origin is set:
            create a Topic with another name and delete this one, which applies its
            deletionPolicy'
          rule: '(has(self.spec.replicaSetRef.__namespace__) ? has(oldSelf.spec.replicaSetRef.__namespace__)
            && self.spec.replicaSetRef.__namespace__ == oldSelf.spec.replicaSetRef.__namespace__
            : !has(oldSelf.spec.replicaSetRef.__namespace__)) || (oldSelf.?status.observedGeneration.orValue(0)
            > 0 && !has(oldSelf.status.origin)) || (!has(oldSelf.spec.replicaSetRef.__namespace__)
            && oldSelf.?status.conditions.hasValue() && oldSelf.status.conditions.exists(c,
            c.type == ''Accepted'' && c.reason == ''ReplicaSetNotFound''))'
        - fieldPath: .spec.restore
          message: 'restore cannot be added once status.origin is set: create another
            Topic with it, or delete this one, which applies its deletionPolicy, and
            apply it again'
          rule: '!has(self.spec.restore) || has(oldSelf.spec.restore) || !oldSelf.?status.origin.hasValue()'
        - fieldPath: .spec.restore
          message: 'restore.topic, restore.at and restore.from are immutable once
            the restore has begun: create another Topic for another source'
          rule: '!has(self.spec.restore) || !has(oldSelf.spec.restore) || !oldSelf.?status.restore.hasValue()
            || ((has(self.spec.restore.topic) ? has(oldSelf.spec.restore.topic) &&
            self.spec.restore.topic == oldSelf.spec.restore.topic : !has(oldSelf.spec.restore.topic))
            && (has(self.spec.restore.at) ? has(oldSelf.spec.restore.at) && self.spec.restore.at
            == oldSelf.spec.restore.at : !has(oldSelf.spec.restore.at)) && (has(self.spec.restore.from)
            ? has(oldSelf.spec.restore.from) && self.spec.restore.from.prefix == oldSelf.spec.restore.from.prefix
            && (has(self.spec.restore.from.bucket) ? has(oldSelf.spec.restore.from.bucket)
            && self.spec.restore.from.bucket == oldSelf.spec.restore.from.bucket :
            !has(oldSelf.spec.restore.from.bucket)) : !has(oldSelf.spec.restore.from)))'
        - fieldPath: .spec.restore
          message: 'restore.groups cannot be set once the restore is complete: create
            another Topic with it, or reset the groups'' offsets'
          rule: '!self.spec.?restore.groups.orValue(false) || oldSelf.spec.?restore.groups.orValue(false)
            || !oldSelf.?status.restore.completedAt.hasValue()'
    selectableFields:
    - jsonPath: .spec.topic
    served: true
    storage: true
    subresources:
      status: {}
