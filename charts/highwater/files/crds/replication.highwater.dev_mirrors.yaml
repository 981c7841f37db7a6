---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: mirrors.replication.highwater.dev
spec:
  group: replication.highwater.dev
  names:
    categories:
    - highwater
    kind: Mirror
    listKind: MirrorList
    plural: mirrors
    shortNames:
    - hwm
    singular: mirror
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.replicaSetRef.name
      name: Cluster
      type: string
    - jsonPath: .status.topics
      name: Topics
      type: integer
    - jsonPath: .status.promotedTopics
      name: Promoted
      type: integer
    - jsonPath: .status.lagRecords
      name: Lag
      type: integer
    - jsonPath: .status.conditions[?(@.type=="CaughtUp")].reason
      name: State
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Mirror copies topics and group offsets from another Kafka-compatible cluster into a ReplicaSet, with the same offsets.
          Deleting it deletes no records: its topics stay read-only until a Mirror of the same name continues or promotes them.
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
            description: spec is the desired state of the mirror.
            properties:
              existingTopics:
                description: |-
                  existingTopics controls a selected topic that the ReplicaSet already has. Skip, the default, only reports it. TakeOver
                  makes it read-only, compares it with the source, and continues after the records that both have. Use that for a
                  failback. A topic is not taken over while the source copies it or promotion selects it, nor if it was promoted
                  by a Mirror of this name or after this Mirror was created.
                enum:
                - Skip
                - TakeOver
                type: string
              groups:
                description: |-
                  groups selects the consumer groups whose offsets in the mirrored topics are copied. Defaults to all, and an
                  empty include selects none. An offset beyond the end of the copy is lowered to that end. The offsets in a topic
                  with SourceTruncated are not copied.
                properties:
                  exclude:
                    description: exclude lists patterns that take precedence.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  include:
                    description: include lists patterns, such as orders or billing\..*.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - include
                type: object
              maxBytesPerSecond:
                description: maxBytesPerSecond limits what each broker fetches from
                  the source. Defaults to no limit.
                maxLength: 8
                pattern: ^[1-9][0-9]{0,5}(Ki|Mi|Gi|Ti|M|G|T)$
                type: string
              promotion:
                description: promotion turns mirrored topics into ordinary ones, which
                  accept producers. That cannot be undone.
                properties:
                  exclude:
                    description: |-
                      exclude lists patterns for topics that stay mirrored and do not delay the others, such as a heartbeat topic. It
                      takes precedence over topics.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  mode:
                    description: |-
                      mode Planned waits until all selected topics have all records and no open transaction, their source has been idle for
                      quietPeriod, and the group offsets were copied once more. Forced works without the source, aborts open transactions, and
                      can lose the latest records.
                    enum:
                    - Planned
                    - Forced
                    type: string
                  quietPeriod:
                    description: |-
                      quietPeriod is for how long a topic's source must receive no record before a planned promotion, from 5s to 1h.
                      Defaults to 10s.
                    maxLength: 32
                    minLength: 2
                    type: string
                  topics:
                    description: |-
                      topics lists patterns for the topics to promote. Defaults to all. In the mode Planned, matching topics that appear
                      in the source later are copied and then promoted too.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - mode
                type: object
              replicaSetRef:
                description: replicaSetRef references the ReplicaSet that receives
                  the copy. It must be in the same namespace. Immutable.
                properties:
                  name:
                    description: name of the ReplicaSet.
                    maxLength: 50
                    minLength: 1
                    type: string
                required:
                - name
                type: object
                x-kubernetes-validations:
                - message: 'replicaSetRef is immutable: create another Mirror'
                  rule: self == oldSelf
              replicationFactor:
                description: |-
                  replicationFactor applies to the topics that the Mirror creates from now on. Defaults to the number of brokers, but
                  at most 3.
                format: int32
                maximum: 32
                minimum: 1
                type: integer
              resync:
                description: resync consents to discarding the records that keep topics
                  from following the source.
                properties:
                  requestedAt:
                    description: requestedAt is the current time. The consent lapses
                      an hour later. Set it to a later time to consent again.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  topics:
                    description: topics lists patterns for the topics.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - requestedAt
                - topics
                type: object
              source:
                description: |-
                  source is the cluster to copy from. The brokers connect to it as consumers, and change nothing there.
                  The operator reads its Secrets every 30 s. While one is missing or unusable, the copy stops.
                properties:
                  bootstrapServers:
                    description: bootstrapServers lists addresses as host:port.
                    items:
                      maxLength: 261
                      pattern: ^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\]):[0-9]{1,5}$
                      type: string
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  sasl:
                    description: sasl logs in with a password.
                    properties:
                      mechanism:
                        description: mechanism is ScramSHA512, ScramSHA256 or Plain.
                          Plain requires tls.
                        enum:
                        - ScramSHA512
                        - ScramSHA256
                        - Plain
                        type: string
                      passwordSecretRef:
                        description: |-
                          passwordSecretRef references the password. The Secret must have the label
                          replication.highwater.dev/mirror-source=true.
                        properties:
                          key:
                            description: key that holds the password. Defaults to
                              password.
                            maxLength: 253
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                        required:
                        - name
                        type: object
                      username:
                        description: username is the name of the principal.
                        maxLength: 256
                        minLength: 1
                        type: string
                    required:
                    - mechanism
                    - passwordSecretRef
                    - username
                    type: object
                  tls:
                    description: tls encrypts the connections and verifies the brokers'
                      host names. Set it to {} for a source with a public CA.
                    properties:
                      ca:
                        description: ca references the PEM certificates that the source's
                          brokers are verified with. Defaults to the image's public
                          CAs.
                        properties:
                          key:
                            description: key is the key in the Secret. Defaults to
                              ca.crt.
                            maxLength: 253
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
                          name:
                            description: name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                        required:
                        - name
                        type: object
                      clientCertificate:
                        description: |-
                          clientCertificate references a Secret with tls.crt and tls.key, or with user.crt and user.key. It must have the label
                          replication.highwater.dev/mirror-source=true.
                        properties:
                          name:
                            description: name of the Secret.
                            maxLength: 253
                            minLength: 1
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                        required:
                        - name
                        type: object
                    type: object
                required:
                - bootstrapServers
                type: object
                x-kubernetes-validations:
                - message: 'the mechanism Plain requires encryption: set tls, or use
                    ScramSHA512'
                  rule: has(self.tls) || !has(self.sasl) || self.sasl.mechanism !=
                    'Plain'
              topics:
                description: |-
                  topics selects the topics to copy, including those that are created later. Names that start with __ are never
                  selected. A topic that no longer matches is still copied until it is promoted or deleted. Topics are added only
                  while all brokers respond. Unless a Topic has adopted it, a copy follows the source's cleanup.policy,
                  compression.type, delete.retention.ms, max.compaction.lag.ms, max.message.bytes, message.timestamp.after.max.ms,
                  message.timestamp.before.max.ms, message.timestamp.type, min.cleanable.dirty.ratio, min.compaction.lag.ms,
                  retention.bytes, retention.ms and segment.ms, and clients cannot change them. With a bucket, it also gets
                  remote.storage.enable, local.retention.bytes and local.retention.ms, unless it has its own.
                properties:
                  exclude:
                    description: exclude lists patterns that take precedence.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  include:
                    description: include lists patterns, such as orders or billing\..*.
                    items:
                      description: NamePattern is a regular expression in RE2 syntax
                        that must match a whole name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - include
                type: object
            required:
            - replicaSetRef
            - source
            - topics
            type: object
          status:
            default:
              observedGeneration: 0
            description: status is the observed state of the mirror.
            properties:
              activeGroups:
                description: |-
                  activeGroups is the number of groups whose offsets are not copied because they have members in this cluster.
                  Once empty, such a group gets the source's offsets, except where it has read further.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              caughtUpPartitions:
                description: caughtUpPartitions is the number of those that had all
                  of the source's records within the last 30 s.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              conditions:
                description: conditions has the types Accepted, CaughtUp, Promoted,
                  Reconciling and Stalled.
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
              gaps:
                description: |-
                  gaps lists up to 20 topics whose copy may differ from the source although it continues. An entry remains until the
                  topic is deleted or taken over. RecordsMissing has an entry for each partition, which also ends with a resync.
                items:
                  description: MirrorFinding is a finding about a topic.
                  properties:
                    message:
                      description: message has the details and the remedy.
                      maxLength: 1024
                      type: string
                    partition:
                      description: partition is the index of the partition whose leader
                        has reported a problem. It is unset for a finding about the
                        whole topic.
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason is that of the condition CaughtUp for a problem, and RecordsSkipped, RecordsMissing, MarkerMissing or
                        TombstonesMayBeMissing for a gap.
                      maxLength: 64
                      type: string
                    topic:
                      description: topic is the name of the Kafka topic.
                      maxLength: 249
                      type: string
                    topicId:
                      description: topicId is its ID in this cluster, if it exists.
                      maxLength: 22
                      type: string
                  required:
                  - message
                  - reason
                  - topic
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              guarded:
                description: guarded records the selectors that stay in force if the
                  spec omits them.
                properties:
                  held:
                    description: held lists the fields that the spec omits and that
                      stay in force.
                    items:
                      maxLength: 256
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  settings:
                    description: settings has their values in force, as JSON. A ReplicaSet's
                      PVCs have a copy, for one that adopts them.
                    maxLength: 1572864
                    type: string
                required:
                - settings
                type: object
                x-kubernetes-map-type: atomic
              lagRecords:
                description: lagRecords is the number of offsets that the other partitions
                  were last known to lack. It is updated every 30 s.
                format: int64
                type: integer
              listedGeneration:
                description: |-
                  listedGeneration is the last metadata.generation for which the source has listed the selected topics. A planned promotion
                  is complete only after that.
                format: int64
                type: integer
              notices:
                description: notices lists what to check before a promotion. They
                  affect no condition, and remain while the source is unreachable.
                items:
                  description: MirrorNotice is a difference from the source that may
                    be intended.
                  properties:
                    message:
                      description: message has the first names and the remedy.
                      maxLength: 1024
                      type: string
                    reason:
                      description: reason is UnmatchedPattern, NotTiered, ConfigReplaced,
                        ActiveGroups, Omitted or NotTakenOver.
                      maxLength: 64
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              partitions:
                description: partitions is the number of partitions of the mirrored
                  topics.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              problems:
                description: |-
                  problems lists up to 20 topics: those without a copy, then those that have stopped, then those that lack records
                  or have a conflicting config. If the source is gone, a forced promotion may know only these as never copied.
                items:
                  description: MirrorFinding is a finding about a topic.
                  properties:
                    message:
                      description: message has the details and the remedy.
                      maxLength: 1024
                      type: string
                    partition:
                      description: partition is the index of the partition whose leader
                        has reported a problem. It is unset for a finding about the
                        whole topic.
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason is that of the condition CaughtUp for a problem, and RecordsSkipped, RecordsMissing, MarkerMissing or
                        TombstonesMayBeMissing for a gap.
                      maxLength: 64
                      type: string
                    topic:
                      description: topic is the name of the Kafka topic.
                      maxLength: 249
                      type: string
                    topicId:
                      description: topicId is its ID in this cluster, if it exists.
                      maxLength: 22
                      type: string
                  required:
                  - message
                  - reason
                  - topic
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              promotedTopics:
                description: promotedTopics is the number of topics that this Mirror
                  has promoted.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              topics:
                description: topics is the number of topics that are mirrored and
                  read-only.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of a Mirror must have at most 63 characters
          rule: size(self.metadata.name) <= 63
    served: true
    storage: true
    subresources:
      status: {}
