---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: partitions.replication.highwater.dev
spec:
  group: replication.highwater.dev
  names:
    categories:
    - highwater
    kind: Partition
    listKind: PartitionList
    plural: partitions
    shortNames:
    - hwp
    singular: partition
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.topic
      name: Topic
      type: string
    - jsonPath: .spec.index
      name: Index
      type: integer
    - jsonPath: .status.leader
      name: Leader
      type: integer
    - jsonPath: .status.leaderEpoch
      name: Epoch
      type: integer
    - jsonPath: .status.assignment
      name: Replicas
      type: string
    - jsonPath: .status.isr
      name: ISR
      type: string
    - jsonPath: .status.minInSyncReplicas
      name: Min-ISR
      type: integer
    - jsonPath: .status.conditions[?(@.type=="InSync")].status
      name: In-Sync
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'Partition is one partition of a Kafka topic: a replicated log
          hosted by a ReplicaSet.'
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
            description: |-
              spec is the desired state of the partition. The Partition with index 0 sets the topic-level fields; other indexes
              must omit them or set the same values.
            properties:
              assignment:
                description: |-
                  assignment lists the IDs of the brokers that host a replica; the first is the preferred leader. Changing it
                  starts a reassignment: new replicas copy the partition, and old ones are removed once all new ones are in sync.
                  Restoring the previous value before then cancels the reassignment. Mutually exclusive with replicationFactor.
                items:
                  format: int32
                  maximum: 999
                  minimum: 0
                  type: integer
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: assignment must not contain duplicates
                  rule: self.all(n, self.exists_one(m, m == n))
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
                  deletionPolicy controls whether the topic and its records are deleted with the topic's last Partition (Delete) or
                  kept (Retain). Defaults to Retain on index 0; other indexes inherit it. Retain on any Partition of the topic
                  keeps the topic, in any order of deletion. For an adopted topic, Delete stalls index 0 until its annotation
                  replication.highwater.dev/confirm-delete has the status.topicId.
                enum:
                - Retain
                - Delete
                type: string
              index:
                default: 0
                description: |-
                  index is the partition number within the topic. Indexes must be contiguous: a partition is created only once all
                  lower indexes exist. Immutable.
                format: int32
                maximum: 9999
                minimum: 0
                type: integer
                x-kubernetes-validations:
                - message: 'index is immutable: create a Partition with another name
                    and delete this one, which applies its deletionPolicy'
                  rule: self == oldSelf
              managedBy:
                description: |-
                  managedBy Topic makes this Partition a view of one partition of the Topic in the same namespace that names topic.
                  It reports the partition's state, and pins it if assignment is set. It never creates, configures or deletes
                  anything. Immutable.
                enum:
                - Topic
                type: string
              minInSyncReplicas:
                description: |-
                  minInSyncReplicas is the minimum ISR size for writes with acks=all (min.insync.replicas). Defaults to the
                  ReplicaSet's defaults.minInSyncReplicas.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              replicaSetRef:
                description: |-
                  replicaSetRef references the ReplicaSet that hosts the partition. It must be in the same namespace, unless the
                  Partition belongs to a Topic. Immutable.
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
                  replicationFactor is the number of replicas, placed on brokers automatically. Changing it starts a reassignment.
                  Without managedBy, index 0 requires either replicationFactor or assignment. Other indexes that set neither
                  inherit the replicationFactor of index 0.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              retention:
                description: retention limits the age and size of the log.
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
                description: topic is the name of the Kafka topic. Defaults to the
                  name of the Partition. Immutable.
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
            - replicaSetRef
            type: object
            x-kubernetes-validations:
            - message: set replicationFactor or assignment, not both
              rule: '!(has(self.replicationFactor) && has(self.assignment))'
            - message: 'index 0 configures the topic: set replicationFactor or assignment'
              rule: self.index > 0 || has(self.replicationFactor) || has(self.assignment)
                || has(self.managedBy)
            - message: minInSyncReplicas must not exceed replicationFactor
              rule: '!has(self.minInSyncReplicas) || !has(self.replicationFactor)
                || self.minInSyncReplicas <= self.replicationFactor'
            - message: minInSyncReplicas must not exceed the number of brokers in
                assignment
              rule: '!has(self.minInSyncReplicas) || !has(self.assignment) || self.minInSyncReplicas
                <= size(self.assignment)'
            - message: 'topic is immutable: create a Partition with another name and
                delete this one, which applies its deletionPolicy'
              rule: has(self.topic) == has(oldSelf.topic) && (!has(self.topic) ||
                self.topic == oldSelf.topic)
            - fieldPath: .replicaSetRef.name
              message: 'replicaSetRef.name is immutable: create a Partition with another
                name and delete this one, which applies its deletionPolicy'
              rule: self.replicaSetRef.name == oldSelf.replicaSetRef.name
            - fieldPath: .replicaSetRef.namespace
              message: replicaSetRef.namespace is immutable
              rule: '(has(self.replicaSetRef.__namespace__) ? has(oldSelf.replicaSetRef.__namespace__)
                && self.replicaSetRef.__namespace__ == oldSelf.replicaSetRef.__namespace__
                : !has(oldSelf.replicaSetRef.__namespace__))'
            - message: 'managedBy is immutable: create a Partition with another name
                and delete this one, which applies its deletionPolicy'
              rule: has(self.managedBy) == has(oldSelf.managedBy)
            - message: 'managedBy requires topic: set it to the status.topic of the
                Topic'
              rule: '!has(self.managedBy) || has(self.topic)'
            - message: 'with managedBy, the only setting is assignment: move the others
                to the Topic'
              rule: '!has(self.managedBy) || !(has(self.replicationFactor) || has(self.minInSyncReplicas)
                || has(self.uncleanLeaderElection) || has(self.retention) || has(self.tiering)
                || has(self.deletionPolicy))'
          status:
            default:
              observedGeneration: 0
            description: status is the observed state of the partition.
            properties:
              adding:
                description: adding lists the replicas that the current reassignment
                  is adding.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: -2147483648
                  type: integer
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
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
              assignment:
                description: |-
                  assignment lists the brokers that host a replica, including replicas being added or removed. The first is the
                  preferred leader.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: -2147483648
                  type: integer
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              candidates:
                description: |-
                  candidates lists the replicas of a partition that has no leader, from best to worst for an unclean election: by
                  last leader epoch, then by log end offset. kubectl highwater elect makes one of them leader.
                items:
                  description: CandidateStatus describes a replica of a leaderless
                    partition, and what electing it would lose.
                  properties:
                    corruptOffsets:
                      description: corruptOffsets is the number of unreadable offsets
                        below logEndOffset.
                      format: int64
                      type: integer
                    id:
                      description: id is the broker ID.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    lastEpoch:
                      description: lastEpoch is the leader epoch of the last record,
                        or -1 if the log has no records.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    logEndOffset:
                      description: logEndOffset is the offset after the last readable
                        record.
                      format: int64
                      type: integer
                    minLostOffsets:
                      description: |-
                        minLostOffsets is the largest number of offsets that another Reported replica would truncate if this one were
                        elected. Records that only Unreported or Offline replicas have are lost as well, and are not counted.
                      format: int64
                      type: integer
                    state:
                      description: |-
                        state is Reported if the log position is known. An Unreported replica is on an active broker whose position the
                        operator has not read. An Offline replica cannot be elected. Both may have more records than any other.
                      enum:
                      - Reported
                      - Unreported
                      - Offline
                      type: string
                  required:
                  - id
                  - state
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              clusterId:
                description: |-
                  clusterId is the ID of the Kafka cluster that this status describes. It changes if the ReplicaSet is recreated
                  without its PVCs.
                maxLength: 22
                type: string
              conditions:
                description: |-
                  conditions has the types Accepted, Ready, InSync, MinISRSatisfied, Intact, Reassigning, Reconciling and Stalled.
                  A partition of a compacted topic also has Compacted, and one of a mirrored topic has CaughtUp. TransactionOverdue is
                  absent until it first becomes True. A partition that is tiered or backed up has UploadsCurrent once its leader reports.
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
                description: |-
                  config holds the topic configs that are committed for the topic; all others have their defaults. Only index 0
                  reports it.
                type: object
              deletionPolicy:
                description: |-
                  deletionPolicy is the effective policy of the topic: Retain if any of its Partitions retains it, or Delete is not confirmed. It is
                  Retain on the Partitions of a Topic, because deleting them never deletes records.
                enum:
                - Retain
                - Delete
                type: string
              elr:
                description: |-
                  elr lists the eligible leader replicas (KIP-966). They left the ISR while it was below minInSyncReplicas and have
                  all committed records. If the ISR is empty, the first of them to return becomes leader.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: -2147483648
                  type: integer
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              flush:
                description: |-
                  flush is Always if all replicas fsync a record before they acknowledge it, and otherwise PageCache. It follows from
                  the topic's flush.messages or the ReplicaSet's defaults.flush, and for Auto from the brokers' hosts.
                enum:
                - Auto
                - PageCache
                - Always
                type: string
              inheritedDeletionPolicy:
                description: |-
                  inheritedDeletionPolicy is the final policy of the topic's deleted Partitions: Retain if any of them had Retain,
                  otherwise Delete if index 0 had Delete.
                enum:
                - Retain
                - Delete
                type: string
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
              lastKnownLeader:
                description: |-
                  lastKnownLeader is the previous leader of a partition that has no leader. If the ISR and ELR are both empty, its
                  return elects it or a replica whose log extends its own, which can lose acknowledged records.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              leader:
                description: leader is the broker ID of the partition leader, or -1
                  if there is no leader.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              leaderEpoch:
                description: leaderEpoch increases with every leader election, and
                  when a reassignment removes a replica.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              managedConfigKeys:
                description: |-
                  managedConfigKeys lists the configs that this Partition has set and that may have another writer: those that a Mirror
                  copies, and the throttled-replicas configs. Removing one from the spec counts as an omission; the operator leaves the
                  others to their writer. On an adopted topic, * stands for all configs without another writer.
                items:
                  maxLength: 128
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              minInSyncReplicas:
                description: |-
                  minInSyncReplicas is the effective minimum ISR size: the configured value, capped at the number of replicas
                  excluding those being added.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              origin:
                description: origin is Created if the operator created the partition
                  for this object, or Adopted if it already existed.
                enum:
                - Created
                - Adopted
                type: string
              ownedPartitions:
                description: |-
                  ownedPartitions is the topic's partition count when the operator last verified that it had created all of them, or
                  that their deletion is confirmed. The operator deletes a topic only if it still has this count.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              partitionEpoch:
                description: partitionEpoch increases with every change to the partition's
                  metadata.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              pendingDeletion:
                description: |-
                  pendingDeletion lists the brokers that have not yet confirmed deleting the data of a removed replica.
                  Unregistered brokers are dropped from the list.
                items:
                  description: DeletionStatus identifies a removed replica whose data
                    may still be on the broker's disk.
                  properties:
                    asOf:
                      description: asOf is the metadata log position at which the
                        operator observed the removal.
                      properties:
                        epoch:
                          description: epoch is the quorum's leader epoch in which
                            the record was written.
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
                    id:
                      description: id is the broker ID.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    partitionEpoch:
                      description: partitionEpoch is the last observed epoch in which
                        the broker was assigned a replica.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                  required:
                  - asOf
                  - id
                  - partitionEpoch
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              removing:
                description: removing lists the replicas that are removed when the
                  current reassignment completes.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: -2147483648
                  type: integer
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              replicas:
                description: replicas has one entry for each broker in the assignment.
                items:
                  description: ReplicaStatus is the observed state of one replica.
                    It is updated only on state transitions.
                  properties:
                    damage:
                      description: damage is set from when the broker reports corrupt
                        records in this replica until they are repaired.
                      properties:
                        fromOffset:
                          description: fromOffset is the first unreadable offset.
                            It is unset if the operator did not receive the broker's
                            report.
                          format: int64
                          type: integer
                        lost:
                          description: |-
                            lost lists the corrupt offsets that no other replica and no bucket has either. Only the leader reports them, once
                            all have responded. If there are more than 32 ranges, the last one covers the rest.
                          items:
                            description: OffsetRange is a range of a partition's offsets.
                            properties:
                              fromOffset:
                                description: fromOffset is the first offset.
                                format: int64
                                type: integer
                              toOffset:
                                description: toOffset is the exclusive end.
                                format: int64
                                type: integer
                            required:
                            - fromOffset
                            - toOffset
                            type: object
                          maxItems: 32
                          type: array
                          x-kubernetes-list-type: atomic
                        since:
                          description: since is when the operator observed the corruption.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        toOffset:
                          description: toOffset is the exclusive end of the corrupt
                            range. The range may also contain readable records.
                          format: int64
                          type: integer
                      required:
                      - since
                      type: object
                    exits:
                      description: |-
                        exits lists the replica's recent removals from the ISR, oldest first. 3 within 10 minutes count as flapping.
                        Expired entries are dropped at the next removal.
                      items:
                        description: ISRExit records one removal of a replica from
                          the ISR.
                        properties:
                          partitionEpoch:
                            description: partitionEpoch is the epoch of the removal,
                              or the later epoch at which the operator observed it.
                            format: int32
                            maximum: 2147483647
                            minimum: -2147483648
                            type: integer
                          reason:
                            description: reason is why the replica left the ISR, if
                              known.
                            maxLength: 64
                            type: string
                          time:
                            description: time is when the operator observed the removal.
                            format: date-time
                            pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                            type: string
                        required:
                        - partitionEpoch
                        - time
                        type: object
                      maxItems: 4
                      type: array
                      x-kubernetes-list-type: atomic
                    flapping:
                      description: |-
                        flapping is set from the replica's third removal from the ISR within 10 minutes until it has neither left nor
                        joined for 10 minutes. While it is set, ISR changes update the status only every 30s. Changes of the leader and of
                        MinISRSatisfied, and an offline log directory, are still reported immediately.
                      properties:
                        exits:
                          description: exits is the number of ISR removals in this
                            period, as of lastChange.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        lastChange:
                          description: lastChange is when the status last recorded
                            that the replica left or joined the ISR.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        partitionEpoch:
                          description: partitionEpoch is the epoch of the first ISR
                            removal. It identifies the period.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        reason:
                          description: reason is the most recent known reason for
                            an ISR removal.
                          maxLength: 64
                          type: string
                        since:
                          description: since is the time of the first ISR removal
                            in this period.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                      required:
                      - exits
                      - lastChange
                      - partitionEpoch
                      - since
                      type: object
                    id:
                      description: id is the broker ID.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    lagMillis:
                      description: lagMillis is the time in milliseconds since the
                        replica was last caught up, measured when it left the ISR.
                      format: int64
                      type: integer
                    lagOffsets:
                      description: lagOffsets is how many records the replica was
                        behind when it left the ISR.
                      format: int64
                      type: integer
                    reason:
                      description: reason is why the replica left the ISR.
                      maxLength: 64
                      type: string
                    since:
                      description: since is when the operator first observed this
                        state.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    state:
                      description: |-
                        state is the replication state. CatchingUp and Offline replicas are outside the ISR, on an active and an inactive
                        broker respectively. Adding and Removing occur during a reassignment.
                      enum:
                      - InSync
                      - CatchingUp
                      - Offline
                      - Adding
                      - Removing
                      type: string
                  required:
                  - id
                  - since
                  - state
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              topic:
                description: topic is the effective topic name.
                maxLength: 253
                type: string
              topicId:
                description: topicId is the Kafka topic ID. A recreated topic has
                  a different ID.
                maxLength: 22
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'the topic name must have at most 249 characters: set spec.topic
            or shorten metadata.name'
          rule: has(self.spec.topic) || size(self.metadata.name) <= 249
    selectableFields:
    - jsonPath: .spec.topic
    served: true
    storage: true
    subresources:
      status: {}
