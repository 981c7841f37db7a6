---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: hwreplicasets.replication.highwater.dev
spec:
  group: replication.highwater.dev
  names:
    categories:
    - highwater
    kind: ReplicaSet
    listKind: ReplicaSetList
    plural: hwreplicasets
    shortNames:
    - hwrs
    singular: hwreplicaset
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.replicas
      name: Nodes
      type: integer
    - jsonPath: .spec.quorum.voters
      name: Voters
      type: integer
    - jsonPath: .status.quorum.leaderId
      name: Quorum-Leader
      type: integer
    - jsonPath: .status.partitions.total
      name: Partitions
      type: integer
    - jsonPath: .status.partitions.underReplicated
      name: Under-Replicated
      type: integer
    - jsonPath: .status.partitions.underMinISR
      name: Under-Min-ISR
      type: integer
    - jsonPath: .status.conditions[?(@.type=="QuorumAvailable")].status
      name: Quorum
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.progress
      name: Progress
      type: string
    - jsonPath: .status.version
      name: Version
      priority: 1
      type: string
    - jsonPath: .status.listeners[0].bootstrap
      name: Bootstrap
      priority: 1
      type: string
    - jsonPath: .status.backup.recoveryPoint
      name: Recovery-Point
      priority: 1
      type: date
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ReplicaSet is a Kafka-compatible cluster of brokers and a KRaft metadata quorum. It is unrelated to the apps/v1
          ReplicaSet.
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
            description: spec is the desired state of the cluster.
            properties:
              adopt:
                description: |-
                  adopt selects the retained PVCs that a new ReplicaSet starts from. By default it adopts the PVCs left by a
                  ReplicaSet of the same name if they all belong to one cluster, and creates an empty cluster if there are none.
                properties:
                  clusterId:
                    description: |-
                      clusterId is the value of the annotation replication.highwater.dev/cluster-id on the PVCs to adopt. The operator
                      waits for such PVCs instead of creating an empty cluster. It cannot change the id of a cluster that has started.
                    maxLength: 22
                    type: string
                    x-kubernetes-validations:
                    - message: 'adopt.clusterId must be a cluster id of 22 characters:
                        copy it from the PVC annotation replication.highwater.dev/cluster-id'
                      rule: self.matches('^[A-Za-z0-9_-]{22}$')
                required:
                - clusterId
                type: object
              authorization:
                description: |-
                  authorization configures ACLs. With clientAccess Open, they apply only if it is set. A change starts a rolling
                  update, except for one of hostRanges.
                properties:
                  hostRanges:
                    description: |-
                      hostRanges lets the host of an ACL be a CIDR range, and puts the stored ACLs with such hosts into force. It
                      applies once every node runs, without a restart.
                      Removing the field leaves ranges enabled.
                    type: boolean
                  mode:
                    description: |-
                      mode is Enforce to reject the requests that no ACL allows, Audit to log, count and serve them, or Disabled to
                      ignore the ACLs. Audit and Disabled require clientAccess Open. Defaults to Enforce.
                    enum:
                    - Enforce
                    - Audit
                    - Disabled
                    type: string
                  superUsers:
                    description: superUsers lists the principals that ACLs do not
                      restrict, such as User:admin or User:CN=admin.
                    items:
                      maxLength: 512
                      pattern: ^User:.+$
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                type: object
              clientAccess:
                description: |-
                  clientAccess is Authenticated to require TLS and a login on every listener and to enforce ACLs, or Open to apply
                  those only where listeners and authorization request them. A new cluster defaults to Authenticated, and gets the
                  User NAME-admin. A change can start a rolling update.
                enum:
                - Authenticated
                - Open
                type: string
              config:
                additionalProperties:
                  description: |-
                    ConfigValue is the value of a topic config in Kafka's text form. A manifest may also give it as a number, a boolean
                    or a list of strings.
                  x-kubernetes-preserve-unknown-fields: true
                description: |-
                  config holds Kafka broker configs, such as log.retention.hours. A value is a string, number, boolean or list of
                  strings. A config that also has a field in defaults or transactions may be set in both places if the values agree.
                  Only replica.lag.time.max.ms needs a rolling update. A config that is removed returns to its default, unless that
                  would delete records or lower durability. The operator validates config, reports errors in the Progressing condition,
                  and then applies none of it.
                maxProperties: 128
                type: object
              defaults:
                description: |-
                  defaults holds cluster-wide replication and topic creation settings. A topic can override minInSyncReplicas and
                  flush.
                properties:
                  autoCreateTopics:
                    description: |-
                      autoCreateTopics lets Kafka clients create a topic by using it (auto.create.topics.enable). Such a topic has no
                      Partition object until one adopts it. Defaults to false. A change applies within about 2 minutes, without a
                      restart.
                    type: boolean
                  flush:
                    description: |-
                      flush controls when a replica acknowledges a record: after writing it to the page cache (PageCache), after fsync
                      (Always), or after fsync only if one host could have every copy (Auto). Defaults to Auto. A change from or to Always
                      starts a rolling update of the brokers. The topic config flush.messages 1 means Always for that topic, and any other
                      value turns Always into Auto.
                    enum:
                    - Auto
                    - PageCache
                    - Always
                    type: string
                  minInSyncReplicas:
                    description: |-
                      minInSyncReplicas is the minimum ISR size for writes with acks=all to topics that do not set their own. Defaults
                      to 2. It is capped at a partition's replication factor, so a partition with 2 replicas rejects such writes while one of
                      them is down.
                    format: int32
                    maximum: 32
                    minimum: 1
                    type: integer
                  partitionObjects:
                    description: |-
                      partitionObjects controls whether Mirrors, and Topics that do not set their own, have a Partition object for each
                      partition (All) or not (None). Defaults to All. Use None above about 5,000 partitions. A change moves and deletes
                      no records, and restarts nothing.
                    enum:
                    - All
                    - None
                    type: string
                  partitions:
                    description: |-
                      partitions is the partition count of topics that Kafka clients create without specifying one (num.partitions).
                      Defaults to 1. A change applies within about 2 minutes, without a restart.
                    format: int32
                    maximum: 1000
                    minimum: 1
                    type: integer
                  replicaLagTimeMax:
                    description: |-
                      replicaLagTimeMax is how long a follower can lag before the leader removes it from the ISR
                      (replica.lag.time.max.ms). Defaults to 30s. A change starts a rolling update of the brokers.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'replicaLagTimeMax must be between 500ms and 1h: write
                        a duration like 30s (units: ms, s, m, h)'
                      rule: self.matches('^([0-9]+([.][0-9]+)?(ms|s|m|h))+$') && duration(self)
                        >= duration('500ms') && duration(self) <= duration('1h')
                  replicationFactor:
                    description: |-
                      replicationFactor is that of Topics that omit it, and of topics that Kafka clients create without specifying one
                      (default.replication.factor). It does not apply to Partition objects. Defaults to 3, or to replicas if that is
                      less. A change applies within about 2 minutes, without a restart.
                    format: int32
                    maximum: 32
                    minimum: 1
                    type: integer
                  slowLeaderDetection:
                    description: |-
                      slowLeaderDetection transfers leadership from a broker with a slow disk to other in-sync replicas. A broker is
                      slow if, for 10s, its appends average at least 500ms and 5 times those of its followers. Defaults to Enabled. A
                      change applies without a restart.
                    enum:
                    - Enabled
                    - Disabled
                    type: string
                type: object
              formatVersion:
                description: |-
                  formatVersion selects the stored formats: 5 keeps a rollback to 0.5.0 possible, and 6 finalizes the upgrade as soon
                  as every node runs 0.6.0. If it is unset, the operator finalizes 24 hours after that, and a new cluster immediately.
                  A finalized upgrade cannot be reverted. 4 is like 5, and also lets Apache Kafka brokers join.
                format: int32
                maximum: 1000
                minimum: 4
                type: integer
              hibernate:
                description: hibernate stops all pods and keeps their PVCs. Setting
                  it to false starts the cluster again.
                type: boolean
              image:
                description: |-
                  image is the container image of the nodes. A change starts a rolling update. If it is unset, a pod gets the
                  operator's --node-image when it is created.
                maxLength: 512
                minLength: 1
                pattern: ^\S+$
                type: string
              listeners:
                description: |-
                  listeners lists the ports on which the brokers serve clients. Defaults to one named tls, on port 9096, with TLS and
                  ScramSHA512; with clientAccess Open, to one named internal, on port 9092, with neither. Adding or removing one
                  starts a rolling update.
                items:
                  description: |-
                    Listener is a port on which the brokers serve Kafka clients. A change of port, tls or authentication, or between
                    Internal and another type, starts a rolling update. Other changes apply without a restart.
                  properties:
                    advertised:
                      description: advertised overrides the addresses that the brokers
                        give to clients.
                      properties:
                        firstPort:
                          description: firstPort gives each broker the port firstPort
                            + ID, for a proxy that routes by port.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                          x-kubernetes-validations:
                          - message: 'firstPort must leave room for 1000 brokers:
                              use at most 64536'
                            rule: self <= 64536
                        host:
                          description: |-
                            host is a DNS name or IP address in which {nodeId} stands for the broker's ID, such as kafka-{nodeId}.example.com.
                            With routes, it is also the default of bootstrap.host, with "bootstrap" as the ID.
                          maxLength: 253
                          type: string
                          x-kubernetes-validations:
                          - message: host must be a lowercase DNS name or an IP address,
                              without a port; the only placeholder is {nodeId}
                            rule: self.replace('{nodeId}', '0').matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$')
                        nodeAddressType:
                          description: |-
                            nodeAddressType is the preferred address of the Kubernetes node. Without one of this type, the order is
                            ExternalDNS, ExternalIP, InternalDNS, InternalIP, Hostname.
                          enum:
                          - ExternalDNS
                          - ExternalIP
                          - InternalDNS
                          - InternalIP
                          - Hostname
                          type: string
                        port:
                          description: |-
                            port is the port of all brokers, such as 443 behind an ingress controller that routes by TLS server name.
                            With routes, it defaults to 443 and is also the default of bootstrap.port.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                      type: object
                      x-kubernetes-validations:
                      - message: 'port and firstPort are alternatives: remove one'
                        rule: '!has(self.port) || !has(self.firstPort)'
                    authentication:
                      description: |-
                        authentication lists the methods that clients may use. Defaults to ScramSHA512. With clientAccess Open it
                        defaults to None, which makes every client User:ANONYMOUS. Certificate and None cannot be combined with other
                        methods. Plain, ServiceAccount, OIDC and Certificate require tls.
                      items:
                        description: AuthenticationMethod is a way in which a client
                          proves its identity.
                        enum:
                        - ScramSHA512
                        - ScramSHA256
                        - Plain
                        - ServiceAccount
                        - OIDC
                        - Certificate
                        - None
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: set
                    bootstrap:
                      description: bootstrap configures the bootstrap Service and
                        its address.
                      properties:
                        alternativeNames:
                          description: alternativeNames lists further DNS names and
                            IP addresses for the certificates of all brokers.
                          items:
                            description: HostText is a DNS name or an IP address.
                            maxLength: 253
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$
                            type: string
                          maxItems: 16
                          type: array
                          x-kubernetes-list-type: set
                        annotations:
                          additionalProperties:
                            description: AnnotationText is the value of an annotation.
                            maxLength: 4096
                            type: string
                          description: annotations to add to the Service. In a value,
                            {nodeId} stands for the broker's ID or for "bootstrap".
                          maxProperties: 32
                          type: object
                        host:
                          description: host is the DNS name or IP address at which
                            clients reach the Service.
                          maxLength: 253
                          pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$
                          type: string
                        labels:
                          additionalProperties:
                            description: LabelText is a value.
                            maxLength: 63
                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                            type: string
                          description: labels to add to the Service.
                          maxProperties: 32
                          type: object
                        loadBalancerIP:
                          description: loadBalancerIP requests an address, if the
                            load balancer implementation supports this field.
                          maxLength: 45
                          pattern: ^[0-9a-f:.]+$
                          type: string
                        nodePort:
                          description: nodePort is the Service's node port.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        port:
                          description: port is the port at which clients reach the
                            Service.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                      type: object
                    bootstrapAlias:
                      description: |-
                        bootstrapAlias is the name of a further ClusterIP Service that leads to this listener, such as Strimzi's
                        my-cluster-kafka-bootstrap. Several listeners can share one. While another Service has the name, the operator waits
                        for it to be deleted.
                      maxLength: 63
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    brokers:
                      description: brokers configures the Services and addresses of
                        single brokers. It takes precedence over service and advertised.
                      items:
                        description: ListenerBroker configures the Service of one
                          broker.
                        properties:
                          annotations:
                            additionalProperties:
                              description: AnnotationText is the value of an annotation.
                              maxLength: 4096
                              type: string
                            description: annotations to add to the Service. In a value,
                              {nodeId} stands for the broker's ID or for "bootstrap".
                            maxProperties: 32
                            type: object
                          host:
                            description: host is the DNS name or IP address at which
                              clients reach the Service.
                            maxLength: 253
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*|[0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$
                            type: string
                          id:
                            description: id is the broker's node ID.
                            format: int32
                            maximum: 999
                            minimum: 0
                            type: integer
                          labels:
                            additionalProperties:
                              description: LabelText is a value.
                              maxLength: 63
                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              type: string
                            description: labels to add to the Service.
                            maxProperties: 32
                            type: object
                          loadBalancerIP:
                            description: loadBalancerIP requests an address, if the
                              load balancer implementation supports this field.
                            maxLength: 45
                            pattern: ^[0-9a-f:.]+$
                            type: string
                          nodePort:
                            description: nodePort is the Service's node port.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          port:
                            description: port is the port at which clients reach the
                              Service.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                        required:
                        - id
                        type: object
                      maxItems: 256
                      type: array
                      x-kubernetes-list-map-keys:
                      - id
                      x-kubernetes-list-type: map
                    certificate:
                      description: |-
                        certificate names a Secret with tls.crt and tls.key that the brokers present on this listener, in place of the
                        certificates that the operator issues. A change of its content applies without a restart.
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
                    clientCA:
                      description: |-
                        clientCA names a Secret whose ca.crt holds further CAs that may issue client certificates. A change of its content
                        applies without a restart.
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
                    issuer:
                      description: |-
                        issuer names an existing CA with which the operator issues and renews the brokers' certificates for this listener,
                        in place of the cluster CA. A change applies without a restart.
                      properties:
                        keySecret:
                          description: |-
                            keySecret is for a CA that is kept in 2 Secrets, as Strimzi's is. It names the one with the key in ca.key; secret
                            then has only the certificate, in ca.crt.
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
                        secret:
                          description: secret names a Secret with the CA's tls.crt
                            and tls.key, and optionally its root in ca.crt.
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
                      required:
                      - secret
                      type: object
                    name:
                      description: name identifies the listener in the status and
                        in the labels of its Services.
                      maxLength: 11
                      pattern: ^[a-z]([a-z0-9]*)$
                      type: string
                    networkPolicyPeers:
                      description: |-
                        networkPolicyPeers lists the sources that may connect to the listener. It requires spec.networkPolicy. Defaults to
                        all sources.
                      items:
                        description: NetworkPolicyPeer is a source of connections,
                          as in a NetworkPolicy.
                        properties:
                          ipBlock:
                            description: ipBlock selects addresses.
                            properties:
                              cidr:
                                description: cidr is the range, such as 192.0.2.0/24.
                                format: cidr
                                maxLength: 49
                                type: string
                              except:
                                description: except lists ranges within cidr that
                                  are not selected.
                                items:
                                  description: CIDRText is a range of IP addresses,
                                    such as 192.0.2.0/24.
                                  format: cidr
                                  maxLength: 49
                                  type: string
                                maxItems: 32
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - cidr
                            type: object
                          namespaceSelector:
                            description: namespaceSelector selects namespaces. An
                              empty selector selects all.
                            properties:
                              matchExpressions:
                                description: matchExpressions tests labels.
                                items:
                                  description: LabelSelectorRequirement tests a label.
                                  properties:
                                    key:
                                      description: key is the label.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                    operator:
                                      description: operator is In, NotIn, Exists or
                                        DoesNotExist.
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      description: values to compare.
                                      items:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      maxItems: 128
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  required:
                                  - key
                                  - operator
                                  type: object
                                  x-kubernetes-validations:
                                  - message: operators Exists and DoesNotExist take
                                      no values, and the others require values
                                    rule: (has(self.values) && size(self.values) >
                                      0) != (self.operator in ['Exists', 'DoesNotExist'])
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                additionalProperties:
                                  description: LabelText is a value.
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                  type: string
                                description: matchLabels must all match.
                                maxProperties: 32
                                type: object
                            type: object
                          podSelector:
                            description: podSelector selects pods in the ReplicaSet's
                              namespace, or in the namespaces of namespaceSelector.
                            properties:
                              matchExpressions:
                                description: matchExpressions tests labels.
                                items:
                                  description: LabelSelectorRequirement tests a label.
                                  properties:
                                    key:
                                      description: key is the label.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                    operator:
                                      description: operator is In, NotIn, Exists or
                                        DoesNotExist.
                                      enum:
                                      - In
                                      - NotIn
                                      - Exists
                                      - DoesNotExist
                                      type: string
                                    values:
                                      description: values to compare.
                                      items:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      maxItems: 128
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  required:
                                  - key
                                  - operator
                                  type: object
                                  x-kubernetes-validations:
                                  - message: operators Exists and DoesNotExist take
                                      no values, and the others require values
                                    rule: (has(self.values) && size(self.values) >
                                      0) != (self.operator in ['Exists', 'DoesNotExist'])
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                additionalProperties:
                                  description: LabelText is a value.
                                  maxLength: 63
                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                  type: string
                                description: matchLabels must all match.
                                maxProperties: 32
                                type: object
                            type: object
                        type: object
                        x-kubernetes-validations:
                        - message: 'a peer needs either ipBlock, or podSelector or
                            namespaceSelector: list an ipBlock as a peer of its own'
                          rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    oidc:
                      description: oidc names the provider whose tokens the method
                        OIDC accepts. A change applies without a restart.
                      properties:
                        allowAnyAudience:
                          description: |-
                            allowAnyAudience accepts tokens that the provider issued for any application. Each of those applications can then
                            connect as its users.
                          type: boolean
                        audienceClaim:
                          description: |-
                            audienceClaim names the top-level claim that is compared with audiences. Its value is a string or a list of
                            strings. Defaults to aud. Set it to client_id for the access tokens of Amazon Cognito.
                          maxLength: 256
                          minLength: 1
                          type: string
                        audiences:
                          description: audiences lists the values of which a token's
                            audience claim must have at least 1.
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        ca:
                          description: ca names the CAs with which the brokers verify
                            the provider's certificate. Defaults to the public CAs
                            in the image.
                          properties:
                            key:
                              description: key is the key in the Secret. Defaults
                                to ca.crt.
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
                        fallbackPrincipal:
                          description: fallbackPrincipal applies to a token that lacks
                            the claim of principal. By default such a token is rejected.
                          properties:
                            claim:
                              description: claim is the name of a top-level claim
                                whose value is a string. Choose one that the provider's
                                users cannot edit.
                              maxLength: 256
                              minLength: 1
                              type: string
                            prefix:
                              description: |-
                                prefix keeps the provider's names apart from those of other authentication methods, such as oidc/. It must be
                                set. With an empty one, a token can name any User or super user.
                              maxLength: 64
                              pattern: ^[!-~]*$
                              type: string
                          required:
                          - claim
                          type: object
                        groups:
                          description: |-
                            groups gives a client the ACLs of Group:PREFIX+VALUE for each group in its token. Such an ACL comes from an
                            External User with that username.
                          properties:
                            claim:
                              description: claim is the top-level claim with the groups.
                              maxLength: 256
                              minLength: 1
                              type: string
                            prefix:
                              description: prefix keeps providers apart, such as sso/.
                              maxLength: 64
                              pattern: ^[!-~]*$
                              type: string
                          required:
                          - claim
                          - prefix
                          type: object
                        issuer:
                          description: issuer must equal the iss claim of a token,
                            such as https://sso.example.com/realms/main.
                          maxLength: 512
                          pattern: ^[!-~]+$
                          type: string
                        keysURL:
                          description: |-
                            keysURL is the https:// URL of the provider's JSON Web Key Set. Defaults to the jwks_uri in the issuer's discovery
                            document.
                          maxLength: 512
                          pattern: ^https://[!-~]+$
                          type: string
                        principal:
                          description: principal selects the claim with the name of
                            the principal, and its prefix. It must be set.
                          properties:
                            claim:
                              description: claim is the name of a top-level claim
                                whose value is a string. Choose one that the provider's
                                users cannot edit.
                              maxLength: 256
                              minLength: 1
                              type: string
                            prefix:
                              description: |-
                                prefix keeps the provider's names apart from those of other authentication methods, such as oidc/. It must be
                                set. With an empty one, a token can name any User or super user.
                              maxLength: 64
                              pattern: ^[!-~]*$
                              type: string
                          required:
                          - claim
                          type: object
                      required:
                      - issuer
                      type: object
                      x-kubernetes-validations:
                      - message: 'the keys cannot be discovered from an issuer that
                          is not an https:// URL: set keysURL'
                        rule: has(self.keysURL) || self.issuer.startsWith('https://')
                      - message: set audiences to the aud claim of tokens for this
                          cluster, or allowAnyAudience to accept those for any application,
                          but not both
                        rule: has(self.audiences) != (has(self.allowAnyAudience) &&
                          self.allowAnyAudience)
                      - message: 'audienceClaim restricts nothing without audiences:
                          set them in place of allowAnyAudience'
                        rule: '!has(self.audienceClaim) || has(self.audiences)'
                      - message: 'principal and any fallbackPrincipal need a prefix,
                          or a token could name another User or a super user: write
                          principal: {claim: sub, prefix: oidc/}, or an empty prefix
                          if the names are meant to be shared'
                        rule: self.?principal.?prefix.hasValue() && (!has(self.fallbackPrincipal)
                          || has(self.fallbackPrincipal.prefix))
                    parentRefs:
                      description: |-
                        parentRefs names the Gateways of a listener of type TLSRoute. Each needs a listener with TLS passthrough, and must
                        accept all routes.
                      items:
                        description: RouteParent names a Gateway or another parent
                          of TLSRoutes, as the Gateway API's ParentReference does.
                        properties:
                          group:
                            description: group is the parent's API group. Defaults
                              to gateway.networking.k8s.io.
                            maxLength: 253
                            type: string
                          kind:
                            description: kind is the parent's kind, such as ListenerSet.
                              Defaults to Gateway.
                            maxLength: 63
                            type: string
                          name:
                            description: name is the parent's name.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            type: string
                          namespace:
                            description: namespace is the parent's namespace. Defaults
                              to that of the ReplicaSet.
                            maxLength: 63
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          port:
                            description: port selects the parent's listeners by port.
                              It does not change the advertised port.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          sectionName:
                            description: sectionName selects one of the parent's listeners
                              by name.
                            maxLength: 253
                            type: string
                        required:
                        - name
                        type: object
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    port:
                      description: |-
                        port is the port on the Services, and part of their names. It is also the port on the pods, except that 9093 to 9095,
                        which the nodes use themselves, become 9293 to 9295 there.
                      format: int32
                      maximum: 65535
                      minimum: 1024
                      type: integer
                    service:
                      description: service configures all Services of the listener.
                        A route has the labels and annotations of its Service.
                      properties:
                        allocateLoadBalancerNodePorts:
                          description: allocateLoadBalancerNodePorts can be false
                            for load balancers that route directly to pods. Defaults
                            to true.
                          type: boolean
                        annotations:
                          additionalProperties:
                            description: AnnotationText is the value of an annotation.
                            maxLength: 4096
                            type: string
                          description: annotations to add to the Service. In a value,
                            {nodeId} stands for the broker's ID or for "bootstrap".
                          maxProperties: 32
                          type: object
                        externalTrafficPolicy:
                          description: externalTrafficPolicy is Cluster, or Local
                            to preserve the clients' addresses. Defaults to Cluster.
                          enum:
                          - Cluster
                          - Local
                          type: string
                        firstNodePort:
                          description: firstNodePort gives each broker the node port
                            firstNodePort + ID. By default Kubernetes allocates node
                            ports.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                          x-kubernetes-validations:
                          - message: 'firstNodePort must leave room for 1000 brokers:
                              use at most 64536'
                            rule: self <= 64536
                        ipFamilyPolicy:
                          description: ipFamilyPolicy selects single-stack or dual-stack
                            Services. Defaults to SingleStack.
                          enum:
                          - SingleStack
                          - PreferDualStack
                          - RequireDualStack
                          type: string
                        labels:
                          additionalProperties:
                            description: LabelText is a value.
                            maxLength: 63
                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                            type: string
                          description: labels to add to the Service.
                          maxProperties: 32
                          type: object
                        loadBalancerClass:
                          description: loadBalancerClass selects the load balancer
                            implementation. Kubernetes cannot change it on an existing
                            Service.
                          maxLength: 317
                          minLength: 1
                          type: string
                        loadBalancerSourceRanges:
                          description: loadBalancerSourceRanges lists the client addresses
                            that the load balancers admit. Defaults to all.
                          items:
                            description: CIDRText is a range of IP addresses, such
                              as 192.0.2.0/24.
                            format: cidr
                            maxLength: 49
                            type: string
                          maxItems: 128
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                    tls:
                      description: tls encrypts the listener's connections. false
                        requires clientAccess Open.
                      type: boolean
                    type:
                      description: type selects how clients reach the listener. Defaults
                        to Internal.
                      enum:
                      - Internal
                      - ClusterIP
                      - NodePort
                      - LoadBalancer
                      - TLSRoute
                      - Route
                      type: string
                  required:
                  - name
                  - port
                  - tls
                  type: object
                  x-kubernetes-validations:
                  - message: 'authentication methods Plain, ServiceAccount, OIDC and
                      Certificate require encryption: set tls to true'
                    rule: self.tls || !has(self.authentication) || self.authentication.all(m,
                      m.startsWith('Scram') || m == 'None')
                  - message: 'the authentication methods Certificate and None cannot
                      be combined with others: add a second listener for them'
                    rule: '!has(self.authentication) || size(self.authentication)
                      == 1 || !(''Certificate'' in self.authentication || ''None''
                      in self.authentication)'
                  - message: 'certificate is only used with encryption: set tls to
                      true or remove certificate'
                    rule: self.tls || !has(self.certificate)
                  - message: 'issuer requires encryption and replaces certificate:
                      set tls to true, and keep one of the two'
                    rule: '!has(self.issuer) || self.tls && !has(self.certificate)'
                  - message: 'the authentication method OIDC and the field oidc require
                      each other: set both or neither'
                    rule: has(self.oidc) == (has(self.authentication) && 'OIDC' in
                      self.authentication)
                  - message: 'clientCA is only used for client certificates: set authentication
                      to [Certificate] or remove clientCA'
                    rule: '!has(self.clientCA) || has(self.authentication) && ''Certificate''
                      in self.authentication'
                  - message: 'service, advertised, bootstrap and brokers do not apply
                      to an Internal listener: set another type'
                    rule: has(self.type) && self.type != 'Internal' || !has(self.service)
                      && !has(self.advertised) && !has(self.bootstrap) && !has(self.brokers)
                  - message: 'loadBalancerClass, loadBalancerSourceRanges, allocateLoadBalancerNodePorts
                      and loadBalancerIP require type LoadBalancer: change the type
                      or remove them'
                    rule: has(self.type) && self.type == 'LoadBalancer' || !self.?service.loadBalancerClass.hasValue()
                      && !self.?service.loadBalancerSourceRanges.hasValue() && !self.?service.allocateLoadBalancerNodePorts.hasValue()
                      && !self.?bootstrap.loadBalancerIP.hasValue() && (!has(self.brokers)
                      || self.brokers.all(b, !has(b.loadBalancerIP)))
                  - message: 'externalTrafficPolicy, firstNodePort and nodePort require
                      type NodePort or LoadBalancer: change the type or remove them'
                    rule: '!has(self.type) || self.type in [''Internal'', ''NodePort'',
                      ''LoadBalancer''] || !self.?service.externalTrafficPolicy.hasValue()
                      && !self.?service.firstNodePort.hasValue() && !self.?bootstrap.nodePort.hasValue()
                      && (!has(self.brokers) || self.brokers.all(b, !has(b.nodePort)))'
                  - message: 'advertised.nodeAddressType requires type NodePort: change
                      the type or remove the field'
                    rule: has(self.type) && self.type == 'NodePort' || !self.?advertised.nodeAddressType.hasValue()
                  - message: 'all brokers would advertise the same address: put {nodeId}
                      into advertised.host, or set advertised.firstPort'
                    rule: '!self.?advertised.host.hasValue() || !has(self.type) ||
                      self.advertised.host.contains(''{'') || has(self.advertised.firstPort)
                      || self.type == ''NodePort'' && !has(self.advertised.port) ||
                      has(self.brokers)'
                  - message: 'routes select a broker by its TLS server name: set tls
                      to true'
                    rule: self.tls || !has(self.type) || !(self.type in ['TLSRoute',
                      'Route'])
                  - message: 'type TLSRoute and parentRefs require each other: set
                      both or neither'
                    rule: has(self.parentRefs) == (has(self.type) && self.type ==
                      'TLSRoute')
                  - message: 'type TLSRoute requires hosts: set advertised.host to
                      a name with {nodeId}'
                    rule: '!has(self.parentRefs) || self.?advertised.host.hasValue()
                      || self.?bootstrap.host.hasValue() && has(self.brokers)'
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                x-kubernetes-validations:
                - message: 'two listeners have the same port: give each its own'
                  rule: self.all(a, self.exists_one(b, a.port == b.port))
                - message: 'listeners on ports 9093 to 9095 use 9293 to 9295 on the
                    pods: give the listener with that port another one'
                  rule: self.all(a, a.port < 9093 || a.port > 9095 || self.all(b,
                    b.port != a.port + 200))
              networkPolicy:
                description: networkPolicy makes the operator maintain a NetworkPolicy
                  that restricts access to the nodes.
                properties:
                  adminPeers:
                    description: |-
                      adminPeers lists further sources that may connect to ports 9093 to 9095, such as an operator that runs outside the
                      Kubernetes cluster. Like the pods and the operator, they may also connect to port 15008, through which Istio's
                      ambient mode reaches every port.
                    items:
                      description: NetworkPolicyPeer is a source of connections, as
                        in a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: ipBlock selects addresses.
                          properties:
                            cidr:
                              description: cidr is the range, such as 192.0.2.0/24.
                              format: cidr
                              maxLength: 49
                              type: string
                            except:
                              description: except lists ranges within cidr that are
                                not selected.
                              items:
                                description: CIDRText is a range of IP addresses,
                                  such as 192.0.2.0/24.
                                format: cidr
                                maxLength: 49
                                type: string
                              maxItems: 32
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: namespaceSelector selects namespaces. An empty
                            selector selects all.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                        podSelector:
                          description: podSelector selects pods in the ReplicaSet's
                            namespace, or in the namespaces of namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: 'a peer needs either ipBlock, or podSelector or namespaceSelector:
                          list an ipBlock as a peer of its own'
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  enabled:
                    description: enabled is false to delete the policy. Defaults to
                      true. Removing networkPolicy leaves the policy in force.
                    type: boolean
                  meshPeers:
                    description: |-
                      meshPeers lists further sources that may connect to port 15008, the tunnel of Istio's ambient mode, such as clients
                      in the mesh. The tunnel leads to every port, so restrict them with an Istio AuthorizationPolicy. The
                      field has no effect if a listener uses port 15008.
                    items:
                      description: NetworkPolicyPeer is a source of connections, as
                        in a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: ipBlock selects addresses.
                          properties:
                            cidr:
                              description: cidr is the range, such as 192.0.2.0/24.
                              format: cidr
                              maxLength: 49
                              type: string
                            except:
                              description: except lists ranges within cidr that are
                                not selected.
                              items:
                                description: CIDRText is a range of IP addresses,
                                  such as 192.0.2.0/24.
                                format: cidr
                                maxLength: 49
                                type: string
                              maxItems: 32
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: namespaceSelector selects namespaces. An empty
                            selector selects all.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                        podSelector:
                          description: podSelector selects pods in the ReplicaSet's
                            namespace, or in the namespaces of namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: 'a peer needs either ipBlock, or podSelector or namespaceSelector:
                          list an ipBlock as a peer of its own'
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  metricsPeers:
                    description: metricsPeers lists further sources that may connect
                      to the HTTP port 9095, such as Prometheus.
                    items:
                      description: NetworkPolicyPeer is a source of connections, as
                        in a NetworkPolicy.
                      properties:
                        ipBlock:
                          description: ipBlock selects addresses.
                          properties:
                            cidr:
                              description: cidr is the range, such as 192.0.2.0/24.
                              format: cidr
                              maxLength: 49
                              type: string
                            except:
                              description: except lists ranges within cidr that are
                                not selected.
                              items:
                                description: CIDRText is a range of IP addresses,
                                  such as 192.0.2.0/24.
                                format: cidr
                                maxLength: 49
                                type: string
                              maxItems: 32
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: namespaceSelector selects namespaces. An empty
                            selector selects all.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                        podSelector:
                          description: podSelector selects pods in the ReplicaSet's
                            namespace, or in the namespaces of namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions tests labels.
                              items:
                                description: LabelSelectorRequirement tests a label.
                                properties:
                                  key:
                                    description: key is the label.
                                    maxLength: 317
                                    minLength: 1
                                    type: string
                                  operator:
                                    description: operator is In, NotIn, Exists or
                                      DoesNotExist.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                    type: string
                                  values:
                                    description: values to compare.
                                    items:
                                      description: LabelText is a value.
                                      maxLength: 63
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                    maxItems: 128
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                                x-kubernetes-validations:
                                - message: operators Exists and DoesNotExist take
                                    no values, and the others require values
                                  rule: (has(self.values) && size(self.values) > 0)
                                    != (self.operator in ['Exists', 'DoesNotExist'])
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                description: LabelText is a value.
                                maxLength: 63
                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                type: string
                              description: matchLabels must all match.
                              maxProperties: 32
                              type: object
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: 'a peer needs either ipBlock, or podSelector or namespaceSelector:
                          list an ipBlock as a peer of its own'
                        rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              paused:
                description: |-
                  paused suspends rolling updates, scale-downs, rebalancing, voter changes and the restarts that release deleted
                  PVCs. The operator still recreates missing pods and updates the status.
                type: boolean
              pods:
                description: pods customizes the pods. A change starts a rolling update.
                properties:
                  affinity:
                    description: affinity sets scheduling rules, which apply in addition
                      to the default spreading.
                    properties:
                      nodeAffinity:
                        description: nodeAffinity selects Kubernetes nodes.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: preferredDuringSchedulingIgnoredDuringExecution
                              lists weighted preferences.
                            items:
                              description: WeightedNodeSelectorTerm is a preference
                                for Kubernetes nodes.
                              properties:
                                preference:
                                  description: preference selects the preferred nodes.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: NodeSelectorRequirement tests
                                          a label or field of a Kubernetes node.
                                        properties:
                                          key:
                                            description: key is the label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists,
                                              DoesNotExist, Gt or Lt.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: matchFields lists requirements
                                        on metadata.name.
                                      items:
                                        description: NodeSelectorRequirement tests
                                          a label or field of a Kubernetes node.
                                        properties:
                                          key:
                                            description: key is the label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists,
                                              DoesNotExist, Gt or Lt.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                weight:
                                  description: weight of the preference.
                                  format: int32
                                  maximum: 100
                                  minimum: 1
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: requiredDuringSchedulingIgnoredDuringExecution
                              must be met for a pod to be scheduled.
                            properties:
                              nodeSelectorTerms:
                                description: nodeSelectorTerms lists the alternatives.
                                items:
                                  description: NodeSelectorTerm selects the Kubernetes
                                    nodes that meet all of its requirements.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: NodeSelectorRequirement tests
                                          a label or field of a Kubernetes node.
                                        properties:
                                          key:
                                            description: key is the label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists,
                                              DoesNotExist, Gt or Lt.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: matchFields lists requirements
                                        on metadata.name.
                                      items:
                                        description: NodeSelectorRequirement tests
                                          a label or field of a Kubernetes node.
                                        properties:
                                          key:
                                            description: key is the label or field.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists,
                                              DoesNotExist, Gt or Lt.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              maxLength: 253
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                maxItems: 16
                                minItems: 1
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - nodeSelectorTerms
                            type: object
                        type: object
                      podAffinity:
                        description: podAffinity places the pods near other pods.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: preferredDuringSchedulingIgnoredDuringExecution
                              lists weighted preferences.
                            items:
                              description: WeightedPodAffinityTerm is a preference
                                that relates to other pods.
                              properties:
                                podAffinityTerm:
                                  description: podAffinityTerm selects the other pods.
                                  properties:
                                    labelSelector:
                                      description: labelSelector selects the pods.
                                        Without it, no pod matches.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: matchLabelKeys lists labels that
                                        must have the same value as on the new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: mismatchLabelKeys lists labels
                                        that must not have the same value as on the
                                        new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: namespaceSelector adds namespaces.
                                        An empty one matches all.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: namespaces of the pods. Defaults
                                        to the ReplicaSet's, unless namespaceSelector
                                        is set.
                                      items:
                                        maxLength: 63
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: topologyKey is the Kubernetes node
                                        label that defines the domains.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: weight of the preference.
                                  format: int32
                                  maximum: 100
                                  minimum: 1
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: requiredDuringSchedulingIgnoredDuringExecution
                              lists terms that must all be met for a pod to be scheduled.
                            items:
                              description: PodAffinityTerm selects the topology domains
                                that run certain pods.
                              properties:
                                labelSelector:
                                  description: labelSelector selects the pods. Without
                                    it, no pod matches.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: LabelSelectorRequirement tests
                                          a label.
                                        properties:
                                          key:
                                            description: key is the label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists
                                              or DoesNotExist.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              description: LabelText is a value.
                                              maxLength: 63
                                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      description: matchLabels must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: matchLabelKeys lists labels that must
                                    have the same value as on the new pod.
                                  items:
                                    maxLength: 317
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: mismatchLabelKeys lists labels that
                                    must not have the same value as on the new pod.
                                  items:
                                    maxLength: 317
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: namespaceSelector adds namespaces.
                                    An empty one matches all.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: LabelSelectorRequirement tests
                                          a label.
                                        properties:
                                          key:
                                            description: key is the label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists
                                              or DoesNotExist.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              description: LabelText is a value.
                                              maxLength: 63
                                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      description: matchLabels must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: namespaces of the pods. Defaults to
                                    the ReplicaSet's, unless namespaceSelector is
                                    set.
                                  items:
                                    maxLength: 63
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: topologyKey is the Kubernetes node
                                    label that defines the domains.
                                  maxLength: 317
                                  minLength: 1
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: podAntiAffinity places the pods away from other
                          pods.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: preferredDuringSchedulingIgnoredDuringExecution
                              lists weighted preferences.
                            items:
                              description: WeightedPodAffinityTerm is a preference
                                that relates to other pods.
                              properties:
                                podAffinityTerm:
                                  description: podAffinityTerm selects the other pods.
                                  properties:
                                    labelSelector:
                                      description: labelSelector selects the pods.
                                        Without it, no pod matches.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: matchLabelKeys lists labels that
                                        must have the same value as on the new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: mismatchLabelKeys lists labels
                                        that must not have the same value as on the
                                        new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: namespaceSelector adds namespaces.
                                        An empty one matches all.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: namespaces of the pods. Defaults
                                        to the ReplicaSet's, unless namespaceSelector
                                        is set.
                                      items:
                                        maxLength: 63
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: topologyKey is the Kubernetes node
                                        label that defines the domains.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: weight of the preference.
                                  format: int32
                                  maximum: 100
                                  minimum: 1
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: requiredDuringSchedulingIgnoredDuringExecution
                              lists terms that must all be met for a pod to be scheduled.
                            items:
                              description: PodAffinityTerm selects the topology domains
                                that run certain pods.
                              properties:
                                labelSelector:
                                  description: labelSelector selects the pods. Without
                                    it, no pod matches.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: LabelSelectorRequirement tests
                                          a label.
                                        properties:
                                          key:
                                            description: key is the label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists
                                              or DoesNotExist.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              description: LabelText is a value.
                                              maxLength: 63
                                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      description: matchLabels must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                matchLabelKeys:
                                  description: matchLabelKeys lists labels that must
                                    have the same value as on the new pod.
                                  items:
                                    maxLength: 317
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: mismatchLabelKeys lists labels that
                                    must not have the same value as on the new pod.
                                  items:
                                    maxLength: 317
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: namespaceSelector adds namespaces.
                                    An empty one matches all.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions tests labels.
                                      items:
                                        description: LabelSelectorRequirement tests
                                          a label.
                                        properties:
                                          key:
                                            description: key is the label.
                                            maxLength: 317
                                            minLength: 1
                                            type: string
                                          operator:
                                            description: operator is In, NotIn, Exists
                                              or DoesNotExist.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            type: string
                                          values:
                                            description: values to compare.
                                            items:
                                              description: LabelText is a value.
                                              maxLength: 63
                                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                              type: string
                                            maxItems: 128
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                        x-kubernetes-validations:
                                        - message: operators Exists and DoesNotExist
                                            take no values, and the others require
                                            values
                                          rule: (has(self.values) && size(self.values)
                                            > 0) != (self.operator in ['Exists', 'DoesNotExist'])
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        description: LabelText is a value.
                                        maxLength: 63
                                        pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                        type: string
                                      description: matchLabels must all match.
                                      maxProperties: 32
                                      type: object
                                  type: object
                                namespaces:
                                  description: namespaces of the pods. Defaults to
                                    the ReplicaSet's, unless namespaceSelector is
                                    set.
                                  items:
                                    maxLength: 63
                                    type: string
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: topologyKey is the Kubernetes node
                                    label that defines the domains.
                                  maxLength: 317
                                  minLength: 1
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                    type: object
                  annotations:
                    additionalProperties:
                      description: AnnotationText is the value of an annotation.
                      maxLength: 4096
                      type: string
                    description: annotations to add to the pods.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: annotations replication.highwater.dev/* are reserved,
                        and keys are limited to 317 characters
                      rule: self.all(k, size(k) <= 317 && !k.startsWith('replication.highwater.dev/'))
                  env:
                    description: |-
                      env sets environment variables of the node container, such as HIGHWATER_LOG_LEVEL. Variables that set a node's
                      identity, addresses or paths are reserved.
                    items:
                      description: EnvVar is an environment variable, in the shape
                        of Kubernetes' EnvVar.
                      properties:
                        name:
                          description: name of the variable.
                          maxLength: 128
                          pattern: ^[-._a-zA-Z][-._a-zA-Z0-9]*$
                          type: string
                          x-kubernetes-validations:
                          - message: 'this variable is reserved for the operator,
                              which sets each node''s identity, addresses, security
                              and paths: remove it (for a rack, set spec.rack)'
                            rule: '!self.matches(''^HIGHWATER_(NODE_ID|DIRECTORY_ID|ROLES|RACK|CONFIG|TERMINATION_LOG|AWAIT_PERMIT_WITHDRAWAL|CLIENT_LISTENER|REPLICASET|PEER_TLS|AUTHORIZATION|SUPER_USER|SERVICE_ACCOUNT_KEYS|TIERED_STORAGE|(LISTENER|ADVERTISED|RECOVER)_.*|.*_(DIR|FILE))$'')'
                        value:
                          description: value of the variable. $(NAME) expands to an
                            earlier variable.
                          maxLength: 4096
                          type: string
                        valueFrom:
                          description: valueFrom reads the value when the container
                            starts.
                          maxProperties: 1
                          minProperties: 1
                          properties:
                            configMapKeyRef:
                              description: configMapKeyRef selects a key of a ConfigMap.
                              properties:
                                key:
                                  description: key to select.
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: name of the object.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                                  type: string
                                optional:
                                  description: optional lets the container start without
                                    the object or key.
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                            fieldRef:
                              description: fieldRef selects a field of the pod.
                              properties:
                                apiVersion:
                                  description: apiVersion of the field path. Defaults
                                    to v1.
                                  enum:
                                  - v1
                                  type: string
                                fieldPath:
                                  description: fieldPath is a path of the downward
                                    API, such as spec.nodeName.
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                              required:
                              - fieldPath
                              type: object
                            resourceFieldRef:
                              description: resourceFieldRef selects a request or limit
                                of a container.
                              properties:
                                containerName:
                                  description: containerName is the name of the container.
                                    Defaults to the node container.
                                  maxLength: 63
                                  type: string
                                divisor:
                                  description: divisor is the unit of the value, such
                                    as 1m or 1Mi. Defaults to 1.
                                  maxLength: 3
                                  x-kubernetes-int-or-string: true
                                  x-kubernetes-validations:
                                  - message: divisor must be 1, 1m or a unit of bytes
                                      such as 1Mi
                                    rule: self in [0, 1] || self in ['0', '1', '1m',
                                      '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi',
                                      '1Gi', '1Ti', '1Pi', '1Ei']
                                resource:
                                  description: resource is the request or limit, such
                                    as limits.memory.
                                  maxLength: 32
                                  pattern: ^(limits|requests)\.(cpu|memory|ephemeral-storage)$
                                  type: string
                              required:
                              - resource
                              type: object
                            secretKeyRef:
                              description: secretKeyRef selects a key of a Secret.
                              properties:
                                key:
                                  description: key to select.
                                  maxLength: 253
                                  pattern: ^[-._a-zA-Z0-9]+$
                                  type: string
                                name:
                                  description: name of the object.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                                  type: string
                                optional:
                                  description: optional lets the container start without
                                    the object or key.
                                  type: boolean
                              required:
                              - key
                              - name
                              type: object
                          type: object
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: set either value or valueFrom
                        rule: '!has(self.valueFrom) || !has(self.value) || size(self.value)
                          == 0'
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  imagePullPolicy:
                    description: imagePullPolicy is Always, IfNotPresent or Never.
                      Defaults to IfNotPresent.
                    enum:
                    - Always
                    - IfNotPresent
                    - Never
                    type: string
                  imagePullSecrets:
                    description: imagePullSecrets lists the Secrets with registry
                      credentials, in the ReplicaSet's namespace.
                    items:
                      description: SecretReference names a Secret.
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
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  labels:
                    additionalProperties:
                      description: LabelText is a value.
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                    description: labels to add to the pods.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: labels app.kubernetes.io/*, replication.highwater.dev/*
                        and pod-template-hash are reserved, and keys are limited to
                        317 characters
                      rule: self.all(k, size(k) <= 317 && !k.startsWith('app.kubernetes.io/')
                        && !k.startsWith('replication.highwater.dev/') && k != 'pod-template-hash')
                  nodeSelector:
                    additionalProperties:
                      description: LabelText is a value.
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                    description: nodeSelector that a Kubernetes node must match.
                    maxProperties: 32
                    type: object
                  priorityClassName:
                    description: priorityClassName is the PriorityClass of the pods.
                    maxLength: 253
                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                    type: string
                  readinessGates:
                    description: |-
                      readinessGates lists conditions that another controller must set to True on a broker's pod before it is ready, such
                      as the health of its load balancer target. Dedicated voters do not get them. Gates that admission injects need no
                      entry.
                    items:
                      description: ReadinessGate references a pod condition.
                      properties:
                        conditionType:
                          description: conditionType is the type of the condition.
                          maxLength: 317
                          minLength: 1
                          type: string
                      required:
                      - conditionType
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - conditionType
                    x-kubernetes-list-type: map
                  securityContext:
                    description: securityContext sets the user and groups of the pods.
                    properties:
                      fsGroup:
                        description: fsGroup is the group that owns the volume. Defaults
                          to 65532; on OpenShift the platform assigns it.
                        format: int64
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                      fsGroupChangePolicy:
                        description: |-
                          fsGroupChangePolicy controls when the kubelet grants fsGroup access to all files on the volume. Defaults to Always
                          if runAsUser is set, so that the previous user's files stay writable, and to OnRootMismatch otherwise.
                        enum:
                        - OnRootMismatch
                        - Always
                        type: string
                      runAsGroup:
                        description: runAsGroup is the group ID of the node process.
                          Defaults to 65532; on OpenShift the platform assigns it.
                        format: int64
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                      runAsUser:
                        description: runAsUser is the user ID of the node process.
                          Defaults to 65532; on OpenShift the platform assigns it.
                        format: int64
                        maximum: 2147483647
                        minimum: 1
                        type: integer
                      supplementalGroups:
                        description: supplementalGroups lists further group IDs of
                          the node process.
                        items:
                          format: int64
                          maximum: 2147483647
                          minimum: 0
                          type: integer
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: set
                    type: object
                  serviceAccountName:
                    description: serviceAccountName is the ServiceAccount of the pods.
                      Its token is not mounted. Defaults to default.
                    maxLength: 253
                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                    type: string
                  terminationGracePeriodSeconds:
                    description: |-
                      terminationGracePeriodSeconds is how long a node may take to stop before the kubelet kills it. A broker hands over
                      its leaderships for up to 20s and then flushes its logs; one that is killed verifies them at its next start.
                      Defaults to 60.
                    format: int64
                    maximum: 3600
                    minimum: 30
                    type: integer
                  tolerations:
                    description: tolerations of the pods.
                    items:
                      description: Toleration allows pods to run on Kubernetes nodes
                        with a matching taint.
                      properties:
                        effect:
                          description: effect is the taint effect to match. Defaults
                            to all effects.
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                          type: string
                        key:
                          description: key is the taint key to match. Omit it with
                            operator Exists to match all taints.
                          maxLength: 317
                          minLength: 1
                          type: string
                        operator:
                          description: operator is Equal to match the taint's value,
                            or Exists to match any value. Defaults to Equal.
                          enum:
                          - Exists
                          - Equal
                          type: string
                        tolerationSeconds:
                          description: tolerationSeconds is how long a pod tolerates
                            a NoExecute taint before it is evicted. Defaults to no
                            limit.
                          format: int64
                          minimum: 0
                          type: integer
                        value:
                          description: value is the taint value to match.
                          maxLength: 63
                          pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: a toleration without a key requires operator Exists
                        rule: has(self.key) || self.?operator.orValue('Equal') ==
                          'Exists'
                      - message: a toleration with operator Exists must not have a
                          value
                        rule: '!has(self.value) || self.?operator.orValue(''Equal'')
                          == ''Equal'''
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  topologySpread:
                    description: |-
                      topologySpread sets topology spread constraints. Brokers and dedicated voters are spread separately. By default
                      they prefer different hosts, zones and racks; an entry replaces the default for its topologyKey.
                    items:
                      description: TopologySpread spreads pods across topology domains.
                      properties:
                        maxSkew:
                          description: maxSkew is the maximum difference in pod count
                            between two domains. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        topologyKey:
                          description: topologyKey is the Kubernetes node label that
                            defines the domains.
                          maxLength: 317
                          minLength: 1
                          type: string
                        whenUnsatisfiable:
                          description: |-
                            whenUnsatisfiable controls whether a pod that would violate the constraint stays pending (DoNotSchedule) or is
                            scheduled (ScheduleAnyway). Defaults to ScheduleAnyway.
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                          type: string
                      required:
                      - topologyKey
                      type: object
                    maxItems: 4
                    type: array
                    x-kubernetes-list-map-keys:
                    - topologyKey
                    x-kubernetes-list-type: map
                type: object
              queues:
                description: queues enables or disables share groups. If it is unset,
                  a new cluster gets them and any other stays as it is.
                properties:
                  enabled:
                    description: |-
                      enabled sets the feature highwater.share.version, without a restart. True applies once every node runs. False
                      stops all share consumers and keeps their positions.
                    type: boolean
                required:
                - enabled
                type: object
              quorum:
                description: quorum configures the KRaft metadata quorum, which elects
                  partition leaders and commits ISR changes.
                properties:
                  mode:
                    default: Dedicated
                    description: |-
                      mode is Dedicated to run the voters in separate pods, or Combined to make some brokers voters too.
                      Immutable.
                    enum:
                    - Dedicated
                    - Combined
                    type: string
                    x-kubernetes-validations:
                    - message: 'quorum.mode is immutable: create a ReplicaSet with
                        another name, and move the clients and records to it'
                      rule: self == oldSelf
                  resources:
                    description: |-
                      resources sets the compute resources of each dedicated voter. Defaults to spec.resources. A change starts a
                      rolling update of the voters.
                    properties:
                      limits:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        description: limits sets the maximum cpu, memory and ephemeral-storage
                          of the container.
                        maxProperties: 3
                        type: object
                        x-kubernetes-validations:
                        - message: 'cpu must be between 0 and 4096 cores: write it
                            like 500m or 2'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            !('cpu' in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}'))
                            && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0'))
                            && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))
                        - message: 'memory and ephemeral-storage must be 0 or between
                            1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no
                            trailing B; m means thousandths of a byte)'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            (['memory', 'ephemeral-storage'].all(k, !(k in self) ||
                            self[k] in [dyn(0), dyn('0')] || (type(self[k]) == int
                            || !self[k].matches('[eE].{4}|.{33}')) && isQuantity(string(self[k]))
                            && !quantity(string(self[k])).isLessThan(quantity('1Mi'))
                            && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))
                      requests:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        description: requests sets the cpu, memory and ephemeral-storage
                          reserved for the container.
                        maxProperties: 3
                        type: object
                        x-kubernetes-validations:
                        - message: 'cpu must be between 0 and 4096 cores: write it
                            like 500m or 2'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            !('cpu' in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}'))
                            && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0'))
                            && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))
                        - message: 'memory and ephemeral-storage must be 0 or between
                            1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no
                            trailing B; m means thousandths of a byte)'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            (['memory', 'ephemeral-storage'].all(k, !(k in self) ||
                            self[k] in [dyn(0), dyn('0')] || (type(self[k]) == int
                            || !self[k].matches('[eE].{4}|.{33}')) && isQuantity(string(self[k]))
                            && !quantity(string(self[k])).isLessThan(quantity('1Mi'))
                            && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))
                    type: object
                    x-kubernetes-validations:
                    - message: the supported resources are cpu, memory and ephemeral-storage
                      rule: '!has(self.requests) || self.requests.all(k, k in [''cpu'',
                        ''memory'', ''ephemeral-storage''])'
                    - message: the supported resources are cpu, memory and ephemeral-storage
                      rule: '!has(self.limits) || self.limits.all(k, k in [''cpu'',
                        ''memory'', ''ephemeral-storage''])'
                  scheduling:
                    description: |-
                      scheduling places the dedicated voters. If it is set, even to {}, they inherit none of its fields from spec.pods. A
                      change starts a rolling update of the voters.
                    properties:
                      affinity:
                        description: affinity sets scheduling rules, which apply in
                          addition to the default spreading.
                        properties:
                          nodeAffinity:
                            description: nodeAffinity selects Kubernetes nodes.
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: preferredDuringSchedulingIgnoredDuringExecution
                                  lists weighted preferences.
                                items:
                                  description: WeightedNodeSelectorTerm is a preference
                                    for Kubernetes nodes.
                                  properties:
                                    preference:
                                      description: preference selects the preferred
                                        nodes.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: NodeSelectorRequirement tests
                                              a label or field of a Kubernetes node.
                                            properties:
                                              key:
                                                description: key is the label or field.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists, DoesNotExist, Gt or Lt.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  maxLength: 253
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchFields:
                                          description: matchFields lists requirements
                                            on metadata.name.
                                          items:
                                            description: NodeSelectorRequirement tests
                                              a label or field of a Kubernetes node.
                                            properties:
                                              key:
                                                description: key is the label or field.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists, DoesNotExist, Gt or Lt.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  maxLength: 253
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    weight:
                                      description: weight of the preference.
                                      format: int32
                                      maximum: 100
                                      minimum: 1
                                      type: integer
                                  required:
                                  - preference
                                  - weight
                                  type: object
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: requiredDuringSchedulingIgnoredDuringExecution
                                  must be met for a pod to be scheduled.
                                properties:
                                  nodeSelectorTerms:
                                    description: nodeSelectorTerms lists the alternatives.
                                    items:
                                      description: NodeSelectorTerm selects the Kubernetes
                                        nodes that meet all of its requirements.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: NodeSelectorRequirement tests
                                              a label or field of a Kubernetes node.
                                            properties:
                                              key:
                                                description: key is the label or field.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists, DoesNotExist, Gt or Lt.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  maxLength: 253
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchFields:
                                          description: matchFields lists requirements
                                            on metadata.name.
                                          items:
                                            description: NodeSelectorRequirement tests
                                              a label or field of a Kubernetes node.
                                            properties:
                                              key:
                                                description: key is the label or field.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists, DoesNotExist, Gt or Lt.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                - Gt
                                                - Lt
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  maxLength: 253
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    maxItems: 16
                                    minItems: 1
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - nodeSelectorTerms
                                type: object
                            type: object
                          podAffinity:
                            description: podAffinity places the pods near other pods.
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: preferredDuringSchedulingIgnoredDuringExecution
                                  lists weighted preferences.
                                items:
                                  description: WeightedPodAffinityTerm is a preference
                                    that relates to other pods.
                                  properties:
                                    podAffinityTerm:
                                      description: podAffinityTerm selects the other
                                        pods.
                                      properties:
                                        labelSelector:
                                          description: labelSelector selects the pods.
                                            Without it, no pod matches.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions tests
                                                labels.
                                              items:
                                                description: LabelSelectorRequirement
                                                  tests a label.
                                                properties:
                                                  key:
                                                    description: key is the label.
                                                    maxLength: 317
                                                    minLength: 1
                                                    type: string
                                                  operator:
                                                    description: operator is In, NotIn,
                                                      Exists or DoesNotExist.
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    type: string
                                                  values:
                                                    description: values to compare.
                                                    items:
                                                      description: LabelText is a
                                                        value.
                                                      maxLength: 63
                                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                      type: string
                                                    maxItems: 128
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                                x-kubernetes-validations:
                                                - message: operators Exists and DoesNotExist
                                                    take no values, and the others
                                                    require values
                                                  rule: (has(self.values) && size(self.values)
                                                    > 0) != (self.operator in ['Exists',
                                                    'DoesNotExist'])
                                              maxItems: 16
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                description: LabelText is a value.
                                                maxLength: 63
                                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                type: string
                                              description: matchLabels must all match.
                                              maxProperties: 32
                                              type: object
                                          type: object
                                        matchLabelKeys:
                                          description: matchLabelKeys lists labels
                                            that must have the same value as on the
                                            new pod.
                                          items:
                                            maxLength: 317
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        mismatchLabelKeys:
                                          description: mismatchLabelKeys lists labels
                                            that must not have the same value as on
                                            the new pod.
                                          items:
                                            maxLength: 317
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        namespaceSelector:
                                          description: namespaceSelector adds namespaces.
                                            An empty one matches all.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions tests
                                                labels.
                                              items:
                                                description: LabelSelectorRequirement
                                                  tests a label.
                                                properties:
                                                  key:
                                                    description: key is the label.
                                                    maxLength: 317
                                                    minLength: 1
                                                    type: string
                                                  operator:
                                                    description: operator is In, NotIn,
                                                      Exists or DoesNotExist.
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    type: string
                                                  values:
                                                    description: values to compare.
                                                    items:
                                                      description: LabelText is a
                                                        value.
                                                      maxLength: 63
                                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                      type: string
                                                    maxItems: 128
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                                x-kubernetes-validations:
                                                - message: operators Exists and DoesNotExist
                                                    take no values, and the others
                                                    require values
                                                  rule: (has(self.values) && size(self.values)
                                                    > 0) != (self.operator in ['Exists',
                                                    'DoesNotExist'])
                                              maxItems: 16
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                description: LabelText is a value.
                                                maxLength: 63
                                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                type: string
                                              description: matchLabels must all match.
                                              maxProperties: 32
                                              type: object
                                          type: object
                                        namespaces:
                                          description: namespaces of the pods. Defaults
                                            to the ReplicaSet's, unless namespaceSelector
                                            is set.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        topologyKey:
                                          description: topologyKey is the Kubernetes
                                            node label that defines the domains.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                      required:
                                      - topologyKey
                                      type: object
                                    weight:
                                      description: weight of the preference.
                                      format: int32
                                      maximum: 100
                                      minimum: 1
                                      type: integer
                                  required:
                                  - podAffinityTerm
                                  - weight
                                  type: object
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: requiredDuringSchedulingIgnoredDuringExecution
                                  lists terms that must all be met for a pod to be
                                  scheduled.
                                items:
                                  description: PodAffinityTerm selects the topology
                                    domains that run certain pods.
                                  properties:
                                    labelSelector:
                                      description: labelSelector selects the pods.
                                        Without it, no pod matches.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: matchLabelKeys lists labels that
                                        must have the same value as on the new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: mismatchLabelKeys lists labels
                                        that must not have the same value as on the
                                        new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: namespaceSelector adds namespaces.
                                        An empty one matches all.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: namespaces of the pods. Defaults
                                        to the ReplicaSet's, unless namespaceSelector
                                        is set.
                                      items:
                                        maxLength: 63
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: topologyKey is the Kubernetes node
                                        label that defines the domains.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                            type: object
                          podAntiAffinity:
                            description: podAntiAffinity places the pods away from
                              other pods.
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: preferredDuringSchedulingIgnoredDuringExecution
                                  lists weighted preferences.
                                items:
                                  description: WeightedPodAffinityTerm is a preference
                                    that relates to other pods.
                                  properties:
                                    podAffinityTerm:
                                      description: podAffinityTerm selects the other
                                        pods.
                                      properties:
                                        labelSelector:
                                          description: labelSelector selects the pods.
                                            Without it, no pod matches.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions tests
                                                labels.
                                              items:
                                                description: LabelSelectorRequirement
                                                  tests a label.
                                                properties:
                                                  key:
                                                    description: key is the label.
                                                    maxLength: 317
                                                    minLength: 1
                                                    type: string
                                                  operator:
                                                    description: operator is In, NotIn,
                                                      Exists or DoesNotExist.
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    type: string
                                                  values:
                                                    description: values to compare.
                                                    items:
                                                      description: LabelText is a
                                                        value.
                                                      maxLength: 63
                                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                      type: string
                                                    maxItems: 128
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                                x-kubernetes-validations:
                                                - message: operators Exists and DoesNotExist
                                                    take no values, and the others
                                                    require values
                                                  rule: (has(self.values) && size(self.values)
                                                    > 0) != (self.operator in ['Exists',
                                                    'DoesNotExist'])
                                              maxItems: 16
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                description: LabelText is a value.
                                                maxLength: 63
                                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                type: string
                                              description: matchLabels must all match.
                                              maxProperties: 32
                                              type: object
                                          type: object
                                        matchLabelKeys:
                                          description: matchLabelKeys lists labels
                                            that must have the same value as on the
                                            new pod.
                                          items:
                                            maxLength: 317
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        mismatchLabelKeys:
                                          description: mismatchLabelKeys lists labels
                                            that must not have the same value as on
                                            the new pod.
                                          items:
                                            maxLength: 317
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        namespaceSelector:
                                          description: namespaceSelector adds namespaces.
                                            An empty one matches all.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions tests
                                                labels.
                                              items:
                                                description: LabelSelectorRequirement
                                                  tests a label.
                                                properties:
                                                  key:
                                                    description: key is the label.
                                                    maxLength: 317
                                                    minLength: 1
                                                    type: string
                                                  operator:
                                                    description: operator is In, NotIn,
                                                      Exists or DoesNotExist.
                                                    enum:
                                                    - In
                                                    - NotIn
                                                    - Exists
                                                    - DoesNotExist
                                                    type: string
                                                  values:
                                                    description: values to compare.
                                                    items:
                                                      description: LabelText is a
                                                        value.
                                                      maxLength: 63
                                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                      type: string
                                                    maxItems: 128
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                                x-kubernetes-validations:
                                                - message: operators Exists and DoesNotExist
                                                    take no values, and the others
                                                    require values
                                                  rule: (has(self.values) && size(self.values)
                                                    > 0) != (self.operator in ['Exists',
                                                    'DoesNotExist'])
                                              maxItems: 16
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                description: LabelText is a value.
                                                maxLength: 63
                                                pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                type: string
                                              description: matchLabels must all match.
                                              maxProperties: 32
                                              type: object
                                          type: object
                                        namespaces:
                                          description: namespaces of the pods. Defaults
                                            to the ReplicaSet's, unless namespaceSelector
                                            is set.
                                          items:
                                            maxLength: 63
                                            type: string
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        topologyKey:
                                          description: topologyKey is the Kubernetes
                                            node label that defines the domains.
                                          maxLength: 317
                                          minLength: 1
                                          type: string
                                      required:
                                      - topologyKey
                                      type: object
                                    weight:
                                      description: weight of the preference.
                                      format: int32
                                      maximum: 100
                                      minimum: 1
                                      type: integer
                                  required:
                                  - podAffinityTerm
                                  - weight
                                  type: object
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: requiredDuringSchedulingIgnoredDuringExecution
                                  lists terms that must all be met for a pod to be
                                  scheduled.
                                items:
                                  description: PodAffinityTerm selects the topology
                                    domains that run certain pods.
                                  properties:
                                    labelSelector:
                                      description: labelSelector selects the pods.
                                        Without it, no pod matches.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    matchLabelKeys:
                                      description: matchLabelKeys lists labels that
                                        must have the same value as on the new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: mismatchLabelKeys lists labels
                                        that must not have the same value as on the
                                        new pod.
                                      items:
                                        maxLength: 317
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: namespaceSelector adds namespaces.
                                        An empty one matches all.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions tests labels.
                                          items:
                                            description: LabelSelectorRequirement
                                              tests a label.
                                            properties:
                                              key:
                                                description: key is the label.
                                                maxLength: 317
                                                minLength: 1
                                                type: string
                                              operator:
                                                description: operator is In, NotIn,
                                                  Exists or DoesNotExist.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                                type: string
                                              values:
                                                description: values to compare.
                                                items:
                                                  description: LabelText is a value.
                                                  maxLength: 63
                                                  pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                                  type: string
                                                maxItems: 128
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                            x-kubernetes-validations:
                                            - message: operators Exists and DoesNotExist
                                                take no values, and the others require
                                                values
                                              rule: (has(self.values) && size(self.values)
                                                > 0) != (self.operator in ['Exists',
                                                'DoesNotExist'])
                                          maxItems: 16
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            description: LabelText is a value.
                                            maxLength: 63
                                            pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                            type: string
                                          description: matchLabels must all match.
                                          maxProperties: 32
                                          type: object
                                      type: object
                                    namespaces:
                                      description: namespaces of the pods. Defaults
                                        to the ReplicaSet's, unless namespaceSelector
                                        is set.
                                      items:
                                        maxLength: 63
                                        type: string
                                      maxItems: 16
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: topologyKey is the Kubernetes node
                                        label that defines the domains.
                                      maxLength: 317
                                      minLength: 1
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                maxItems: 16
                                type: array
                                x-kubernetes-list-type: atomic
                            type: object
                        type: object
                      nodeSelector:
                        additionalProperties:
                          description: LabelText is a value.
                          maxLength: 63
                          pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                          type: string
                        description: nodeSelector that a Kubernetes node must match.
                        maxProperties: 32
                        type: object
                      priorityClassName:
                        description: priorityClassName is the PriorityClass of the
                          pods.
                        maxLength: 253
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                        type: string
                      tolerations:
                        description: tolerations of the pods.
                        items:
                          description: Toleration allows pods to run on Kubernetes
                            nodes with a matching taint.
                          properties:
                            effect:
                              description: effect is the taint effect to match. Defaults
                                to all effects.
                              enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                              type: string
                            key:
                              description: key is the taint key to match. Omit it
                                with operator Exists to match all taints.
                              maxLength: 317
                              minLength: 1
                              type: string
                            operator:
                              description: operator is Equal to match the taint's
                                value, or Exists to match any value. Defaults to Equal.
                              enum:
                              - Exists
                              - Equal
                              type: string
                            tolerationSeconds:
                              description: tolerationSeconds is how long a pod tolerates
                                a NoExecute taint before it is evicted. Defaults to
                                no limit.
                              format: int64
                              minimum: 0
                              type: integer
                            value:
                              description: value is the taint value to match.
                              maxLength: 63
                              pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                              type: string
                          type: object
                          x-kubernetes-validations:
                          - message: a toleration without a key requires operator
                              Exists
                            rule: has(self.key) || self.?operator.orValue('Equal')
                              == 'Exists'
                          - message: a toleration with operator Exists must not have
                              a value
                            rule: '!has(self.value) || self.?operator.orValue(''Equal'')
                              == ''Equal'''
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: atomic
                      topologySpread:
                        description: topologySpread sets topology spread constraints.
                          An entry replaces the default for its topologyKey.
                        items:
                          description: TopologySpread spreads pods across topology
                            domains.
                          properties:
                            maxSkew:
                              description: maxSkew is the maximum difference in pod
                                count between two domains. Defaults to 1.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            topologyKey:
                              description: topologyKey is the Kubernetes node label
                                that defines the domains.
                              maxLength: 317
                              minLength: 1
                              type: string
                            whenUnsatisfiable:
                              description: |-
                                whenUnsatisfiable controls whether a pod that would violate the constraint stays pending (DoNotSchedule) or is
                                scheduled (ScheduleAnyway). Defaults to ScheduleAnyway.
                              enum:
                              - DoNotSchedule
                              - ScheduleAnyway
                              type: string
                          required:
                          - topologyKey
                          type: object
                        maxItems: 4
                        type: array
                        x-kubernetes-list-map-keys:
                        - topologyKey
                        x-kubernetes-list-type: map
                    type: object
                  snapshots:
                    description: |-
                      snapshots configures metadata snapshots and their retention. A change applies within about 2 minutes, without a
                      restart.
                    minProperties: 1
                    properties:
                      maxInterval:
                        description: |-
                          maxInterval is the maximum time between snapshots while there is new metadata
                          (metadata.log.max.snapshot.interval.ms). Defaults to 1h.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'quorum.snapshots.maxInterval must be between 1s
                            and 168h: write a duration like 90m, 7d or 1d12h (units:
                            ms, s, m, h and whole days d)'
                          rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                            && duration(self.replace(''d'', ''h'')) >= duration(''1s'')
                            && duration(self.replace(''d'', ''h'')).getSeconds() +
                            (self.contains(''d'') ? int(self.split(''d'')[0]) : 0)
                            * 23 * 3600 <= 7 * 24 * 3600'
                      maxNewRecordBytes:
                        description: |-
                          maxNewRecordBytes is the amount of new metadata that triggers a snapshot
                          (metadata.log.max.record.bytes.between.snapshots). Defaults to 20Mi, or 1/32 of the volume if that is less.
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'quorum.snapshots.maxNewRecordBytes must be between
                            1Ki and 1Gi: write a size like 20Mi or 20M (no trailing
                            B; m means thousandths of a byte)'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                            && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                            && !quantity(string(self)).isGreaterThan(quantity('1Gi')))
                      retention:
                        description: |-
                          retention limits the stored snapshots and metadata log. The 2 latest snapshots, and the log after the older one,
                          are always kept.
                        minProperties: 1
                        properties:
                          age:
                            description: age is how long a snapshot is kept (metadata.max.retention.ms).
                              Defaults to 7d.
                            maxLength: 32
                            minLength: 2
                            type: string
                            x-kubernetes-validations:
                            - message: 'quorum.snapshots.retention.age must be between
                                1m and 8760h: write a duration like 90m, 7d or 1d12h
                                (units: ms, s, m, h and whole days d)'
                              rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                                && duration(self.replace(''d'', ''h'')) >= duration(''1m'')
                                && duration(self.replace(''d'', ''h'')).getSeconds()
                                + (self.contains(''d'') ? int(self.split(''d'')[0])
                                : 0) * 23 * 3600 <= 365 * 24 * 3600'
                          size:
                            description: |-
                              size is the combined size of snapshots and log above which the oldest are deleted (metadata.max.retention.bytes).
                              Defaults to 100Mi, or 1/8 of the volume if that is less.
                            maxLength: 32
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: 'quorum.snapshots.retention.size must be between
                                1Ki and 1Ti: write a size like 20Mi or 20M (no trailing
                                B; m means thousandths of a byte)'
                              optionalOldSelf: true
                              rule: (oldSelf.hasValue() && oldSelf.value() == self)
                                || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                                && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                                && !quantity(string(self)).isGreaterThan(quantity('1Ti')))
                        type: object
                    type: object
                  storage:
                    description: storage configures the volume of each dedicated voter.
                      Defaults to 1Gi in the brokers' storage class.
                    properties:
                      size:
                        description: |-
                          size is the requested volume size. It can be increased if the storage class allows volume expansion, and
                          decreased down to status.volumes.voterSize. A lower size requires spec.storage.updatePolicy Replace.
                        maxLength: 32
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'size must be above 0, from 1Mi to 8Ei: write a
                            size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths
                            of a byte)'
                          optionalOldSelf: true
                          rule: (oldSelf.hasValue() && oldSelf.value() == self) ||
                            ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                            && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi'))
                            && !quantity(string(self)).isGreaterThan(quantity('8Ei')))
                      storageClassName:
                        description: |-
                          storageClassName is the StorageClass of the volume. Defaults to that of the brokers. Once a voter has a volume,
                          a change requires spec.storage.updatePolicy Replace.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - size
                    type: object
                  voters:
                    description: |-
                      voters is the number of voters (KRaft controllers). It must be odd. After a change, the operator adds or removes
                      voters one at a time. It adds a voter once it has caught up, and removes lagging voters first and the leader
                      last.
                    format: int32
                    maximum: 9
                    minimum: 1
                    type: integer
                    x-kubernetes-validations:
                    - message: quorum.voters must be odd
                      rule: self % 2 == 1
                required:
                - voters
                type: object
                x-kubernetes-validations:
                - message: 'quorum.storage requires mode Dedicated: Combined voters
                    use the broker''s volume'
                  rule: self.mode == 'Dedicated' || !has(self.storage)
                - message: 'quorum.resources requires mode Dedicated: Combined voters
                    use spec.resources'
                  rule: self.mode == 'Dedicated' || !has(self.resources)
                - message: 'quorum.scheduling requires mode Dedicated: Combined voters
                    use spec.pods'
                  rule: self.mode == 'Dedicated' || !has(self.scheduling)
              rack:
                description: |-
                  rack enables rack-aware replica placement and fetching from followers. A change starts a rolling update, except for
                  one of clientZones.
                properties:
                  clientZones:
                    description: |-
                      clientZones maps the addresses of clients to zones; the most specific range applies. Consumers without a client.rack
                      then read from their zone. A change restarts no node.
                    items:
                      description: ClientZone places a range of addresses in a zone.
                      properties:
                        cidr:
                          description: cidr is an IPv4 or IPv6 range, such as 10.0.0.0/19
                            or 2001:db8::/56.
                          maxLength: 43
                          type: string
                          x-kubernetes-validations:
                          - message: 'cidr must be a range without host bits, such
                              as 10.0.0.0/19 or 2001:db8::/56: write IPv6 in its shortest
                              form, in lowercase'
                            rule: isCIDR(self) && string(cidr(self).masked()) == self
                        zone:
                          description: zone is the rack of the brokers in the same
                            zone, such as us-east-1a. It can also name a zone without
                            brokers.
                          maxLength: 63
                          type: string
                          x-kubernetes-validations:
                          - message: zone must be a value of the label topologyKey,
                              such as us-east-1a
                            rule: self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')
                          - message: 'the zones unknown and other are reserved for
                              metrics: use another name, or remove the range'
                            rule: self != 'unknown' && self != 'other'
                      required:
                      - cidr
                      - zone
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-map-keys:
                    - cidr
                    x-kubernetes-list-type: map
                  enabled:
                    description: enabled is false to stop using racks. Defaults to
                      true. Removing rack leaves them in use.
                    type: boolean
                  topologyKey:
                    description: |-
                      topologyKey is the Kubernetes node label whose value is the rack, such as topology.kubernetes.io/zone. It is required
                      unless enabled is false.
                    maxLength: 317
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: rack.topologyKey must be a label key, such as topology.kubernetes.io/zone
                      rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                        && self.indexOf('/') <= 253
                type: object
                x-kubernetes-validations:
                - fieldPath: .topologyKey
                  message: 'topologyKey is required: set it to a node label, such
                    as topology.kubernetes.io/zone'
                  rule: has(self.topologyKey) || has(self.enabled) && !self.enabled
              reassignment:
                description: reassignment limits the rate and concurrency of partition
                  reassignments.
                minProperties: 1
                properties:
                  maxBytesPerSecond:
                    description: |-
                      maxBytesPerSecond limits the total rate at which each broker fetches for replicas that reassignments add to it.
                      In-sync replicas are never throttled. Defaults to no limit. A change applies within about 15 s, without a
                      restart.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'reassignment.maxBytesPerSecond must be between 1Ki
                        and 1Ti: write a size like 20Mi or 20M (no trailing B; m means
                        thousandths of a byte)'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || ((type(self)
                        == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                        && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                        && !quantity(string(self)).isGreaterThan(quantity('1Ti')))
                  maxConcurrent:
                    description: |-
                      maxConcurrent is the number of reassignments in progress at which a scale-down or rebalance waits before it starts
                      another. Reassignments that you request count towards it, but never wait. Defaults to 8.
                    format: int32
                    maximum: 1000
                    minimum: 1
                    type: integer
                type: object
              rebalance:
                description: |-
                  rebalance configures when the operator evens out replicas, leaders, bytes and traffic across the brokers. Without it, the
                  operator only reports an imbalance, in the Balanced condition.
                properties:
                  afterScaleUp:
                    description: afterScaleUp starts a rebalance whenever brokers
                      have been added, and once when it is first enabled.
                    type: boolean
                  automatic:
                    description: |-
                      automatic moves leaderships and replicas whenever a broker's load stays 9% above the mean, or its volume is 70%
                      full and 9% above the mean.
                    properties:
                      inMaintenanceWindows:
                        description: inMaintenanceWindows starts moves only during
                          the windows of updateStrategy.maintenance, if that is set.
                        type: boolean
                      maxBytesPerDay:
                        description: |-
                          maxBytesPerDay limits the size of the replicas that are copied per day in UTC, such as 500Gi. With 0, only
                          leaderships move. Requested rebalances and scale-downs do not count.
                        maxLength: 32
                        pattern: ^[0-9]+(([.][0-9]+)?([kMGTPE]|[KMGTPE]i)|[0-9]{9}m)?$
                        x-kubernetes-int-or-string: true
                        x-kubernetes-validations:
                        - message: 'maxBytesPerDay cannot be negative: write a size
                            like 500Gi, or 0 to move only leaderships'
                          rule: type(self) != int || self >= 0
                    required:
                    - maxBytesPerDay
                    type: object
                  requestedAt:
                    description: |-
                      requestedAt requests a rebalance: set it to the current time, such as 2026-01-31T12:00:00Z. Each new value starts
                      one rebalance.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                type: object
              removedBrokers:
                description: |-
                  removedBrokers lists IDs that no broker may have. The operator empties and removes such a broker. Lower replicas
                  in the same edit, or one with the next free ID replaces it.
                items:
                  format: int32
                  maximum: 999
                  minimum: 0
                  type: integer
                maxItems: 999
                type: array
                x-kubernetes-list-type: set
              replicas:
                description: replicas is the number of brokers. After a decrease,
                  the operator empties and removes those with the highest IDs.
                format: int32
                maximum: 1000
                minimum: 1
                type: integer
              resources:
                description: resources sets the compute resources of each node's container.
                  A change starts a rolling update.
                properties:
                  limits:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: limits sets the maximum cpu, memory and ephemeral-storage
                      of the container.
                    maxProperties: 3
                    type: object
                    x-kubernetes-validations:
                    - message: 'cpu must be between 0 and 4096 cores: write it like
                        500m or 2'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || !('cpu'
                        in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}'))
                        && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0'))
                        && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))
                    - message: 'memory and ephemeral-storage must be 0 or between
                        1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing
                        B; m means thousandths of a byte)'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || (['memory',
                        'ephemeral-storage'].all(k, !(k in self) || self[k] in [dyn(0),
                        dyn('0')] || (type(self[k]) == int || !self[k].matches('[eE].{4}|.{33}'))
                        && isQuantity(string(self[k])) && !quantity(string(self[k])).isLessThan(quantity('1Mi'))
                        && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))
                  requests:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: requests sets the cpu, memory and ephemeral-storage
                      reserved for the container.
                    maxProperties: 3
                    type: object
                    x-kubernetes-validations:
                    - message: 'cpu must be between 0 and 4096 cores: write it like
                        500m or 2'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || !('cpu'
                        in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}'))
                        && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0'))
                        && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))
                    - message: 'memory and ephemeral-storage must be 0 or between
                        1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing
                        B; m means thousandths of a byte)'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || (['memory',
                        'ephemeral-storage'].all(k, !(k in self) || self[k] in [dyn(0),
                        dyn('0')] || (type(self[k]) == int || !self[k].matches('[eE].{4}|.{33}'))
                        && isQuantity(string(self[k])) && !quantity(string(self[k])).isLessThan(quantity('1Mi'))
                        && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))
                type: object
                x-kubernetes-validations:
                - message: the supported resources are cpu, memory and ephemeral-storage
                  rule: '!has(self.requests) || self.requests.all(k, k in [''cpu'',
                    ''memory'', ''ephemeral-storage''])'
                - message: the supported resources are cpu, memory and ephemeral-storage
                  rule: '!has(self.limits) || self.limits.all(k, k in [''cpu'', ''memory'',
                    ''ephemeral-storage''])'
              restartedAt:
                description: |-
                  restartedAt requests a rolling restart: set it to the current time, such as 2026-01-31T12:00:00Z. Each new value
                  restarts every node once. Removing the field restarts nothing.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              storage:
                description: storage configures the volume of each broker.
                properties:
                  metadata:
                    description: metadata is added to the PVCs of brokers and voters.
                      A change applies to existing PVCs, without a restart.
                    properties:
                      annotations:
                        additionalProperties:
                          description: AnnotationText is the value of an annotation.
                          maxLength: 4096
                          type: string
                        description: annotations to add to the PVCs.
                        maxProperties: 32
                        type: object
                      labels:
                        additionalProperties:
                          description: LabelText is a value.
                          maxLength: 63
                          pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                          type: string
                        description: labels to add to the PVCs.
                        maxProperties: 32
                        type: object
                    type: object
                  retention:
                    description: |-
                      retention controls whether the PVCs of brokers and voters are kept (Retain) or deleted with all their records
                      (Delete) when the ReplicaSet is deleted. It also applies to the PVC of a node that is removed by scaling
                      down. With Retain, the API server rejects the deletion of the namespace. Defaults to Retain.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  size:
                    description: |-
                      size is the requested volume size. It can be increased if the storage class allows volume expansion, and
                      decreased down to status.volumes.brokerSize. A lower size requires updatePolicy Replace.
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'size must be above 0, from 1Mi to 8Ei: write a size
                        like 500Mi, 10Gi or 10G (no trailing B; m means thousandths
                        of a byte)'
                      optionalOldSelf: true
                      rule: (oldSelf.hasValue() && oldSelf.value() == self) || ((type(self)
                        == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                        && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Mi'))
                        && !quantity(string(self)).isGreaterThan(quantity('8Ei')))
                  storageClassName:
                    description: |-
                      storageClassName is the StorageClass of the volume. Defaults to the Kubernetes cluster's default StorageClass.
                      Once a broker has a volume, a change requires updatePolicy Replace.
                    maxLength: 253
                    minLength: 1
                    type: string
                  updatePolicy:
                    description: |-
                      updatePolicy controls how the volumes of brokers and voters follow the spec. InPlace only expands them. Replace also
                      replaces those of another storage class or a larger size, one at a time: the operator deletes the PVC, whatever
                      the retention, and the node copies its data from the others. Defaults to InPlace.
                    enum:
                    - InPlace
                    - Replace
                    type: string
                required:
                - size
                type: object
              tenants:
                description: |-
                  tenants lists the other namespaces that may have Topics and Users for this ReplicaSet. Removing a tenant ends the
                  access of its Users and deletes no records. A change restarts no node.
                items:
                  description: Tenant grants another namespace the right to create
                    Topics and Users for the ReplicaSet.
                  properties:
                    namespace:
                      description: namespace is the tenant's namespace. The operator
                        must watch it.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    namespaceUID:
                      description: |-
                        namespaceUID confirms a recreated namespace by its metadata.uid.
                        Defaults to the last one that had the grant, or else the first.
                      maxLength: 64
                      minLength: 1
                      type: string
                    prefix:
                      description: |-
                        prefix starts the name of each of the tenant's topics, groups, transactional ids and users. It starts with a
                        letter or digit and ends with . _ or -, such as "shop.". It must not start with another tenant's prefix; . and _
                        count as equal in that comparison. The tenant controls everything that has the prefix, including what exists
                        already.
                      maxLength: 48
                      type: string
                      x-kubernetes-validations:
                      - message: must start with a letter or digit, continue with
                          those or . _ -, and end with one of . _ -
                        rule: self.matches('^[a-zA-Z0-9][a-zA-Z0-9._-]*[._-]$')
                    topics:
                      description: topics allows Topics, within limits. Without it,
                        the tenant's Topics are rejected.
                      properties:
                        maxPartitions:
                          description: |-
                            maxPartitions limits the total number of partitions of all Kafka topics that have the prefix, including those
                            without a Topic object.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          type: integer
                        maxReplicationFactor:
                          description: maxReplicationFactor limits the replicationFactor
                            of each Topic. Defaults to no limit.
                          format: int32
                          maximum: 32
                          minimum: 1
                          type: integer
                        maxRetentionSize:
                          description: |-
                            maxRetentionSize limits each partition, including its records in the bucket. Each Topic needs a retention.size of
                            at most this, and a segment.bytes that is no larger. A compacted topic, or one that a client creates or a Topic restores without a
                            size, keeps its records and rejects writes at this limit. Defaults to no limit.
                          maxLength: 8
                          pattern: ^[1-9][0-9]{0,5}(Ki|Mi|Gi|Ti|M|G|T)$
                          type: string
                      required:
                      - maxPartitions
                      type: object
                    users:
                      description: |-
                        users allows Users, within limits. It requires authorization in the mode Enforce. Without it, the tenant's Users
                        have no access.
                      properties:
                        consumerByteRate:
                          description: consumerByteRate is the same for quotas.consumerByteRate.
                          maxLength: 8
                          pattern: ^[1-9][0-9]{0,5}(Ki|Mi|Gi|Ti|M|G|T)$
                          type: string
                        controllerMutationRate:
                          description: controllerMutationRate is the same for quotas.controllerMutationRate,
                            as a whole number.
                          format: int32
                          maximum: 100000
                          minimum: 1
                          type: integer
                        maxUsers:
                          description: maxUsers limits the number of Users that have
                            access. Lowering it ends no User's access.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          type: integer
                        producerByteRate:
                          description: |-
                            producerByteRate is the default and the maximum of each User's quotas.producerByteRate. Without it, a User cannot
                            set that quota, and the cluster's default quota applies.
                          maxLength: 8
                          pattern: ^[1-9][0-9]{0,5}(Ki|Mi|Gi|Ti|M|G|T)$
                          type: string
                        requestPercentage:
                          description: requestPercentage is the same for quotas.requestPercentage.
                          format: int32
                          maximum: 100000
                          minimum: 1
                          type: integer
                        topicAdmin:
                          description: |-
                            topicAdmin lets ACLs allow Create, Alter, AlterConfigs and All on the tenant's topics, as Kafka Streams requires.
                            The nodes enforce the limits in topics on such a client.
                          type: boolean
                      required:
                      - maxUsers
                      type: object
                  required:
                  - namespace
                  - prefix
                  type: object
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - namespace
                x-kubernetes-list-type: map
              tieredStorage:
                description: |-
                  tieredStorage gives the cluster a bucket for the older records of tiered topics, and for a backup. A change starts
                  a rolling update. Once status.bucket is set, the field cannot be removed and its location cannot change.
                properties:
                  account:
                    description: account is the storage account. Azure requires it.
                    maxLength: 24
                    pattern: ^[a-z0-9]{3,24}$
                    type: string
                  backup:
                    description: |-
                      backup also uploads the metadata, the group offsets and the topics that are not tiered, so that a new ReplicaSet can
                      restore the cluster from the bucket alone. Set it to {} for the defaults. After it is disabled, the last metadata
                      and untiered records stay in the bucket, even if the cluster deletes them, unless their topic is deleted or has
                      remote.log.delete.on.disable. That backup does not stay restorable.
                    properties:
                      enabled:
                        description: enabled is false to stop the backup. Defaults
                          to true. Removing backup leaves it running.
                        type: boolean
                      erase:
                        description: |-
                          erase removes topics from restore points, and ends the grace period of deleted ones, for good. It changes neither
                          existing topics nor their current backup, and restarts no node.
                        items:
                          description: Erasure removes a topic from restore points.
                          properties:
                            before:
                              description: before selects the restore points that
                                were begun up to this time, so an entry that is left
                                behind erases no later one.
                              format: date-time
                              pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                              type: string
                            topic:
                              description: topic is the name of a Kafka topic that
                                is not internal.
                              maxLength: 249
                              pattern: ^(_|_?[a-zA-Z0-9.-][a-zA-Z0-9._-]*)$
                              type: string
                          required:
                          - before
                          - topic
                          type: object
                        maxItems: 32
                        type: array
                        x-kubernetes-list-map-keys:
                        - topic
                        x-kubernetes-list-type: map
                      interval:
                        description: |-
                          interval is how often new records and the metadata are uploaded. Each partition with new records costs a few
                          requests per interval. Defaults to 5m.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'tieredStorage.backup.interval must be between
                            1s and 1d: write a duration like 30s, 5m or 1h'
                          rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                            && duration(self.replace(''d'', ''h'')) >= duration(''1s'')
                            && duration(self.replace(''d'', ''h'')).getSeconds() +
                            (self.contains(''d'') ? int(self.split(''d'')[0]) : 0)
                            * 23 * 3600 <= 86400'
                      keep:
                        description: |-
                          keep is how long the restore point that follows every interval is kept. Defaults to 7d; None creates no restore
                          points, so that every deletion reaches the backup. They are thinned to 1 per hour after an hour, 2 per day after a
                          day, and 1 per day after 14 days. Lowering keep does not shorten the life of those that exist.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'tieredStorage.backup.keep must be between 1m and
                            365d: write a duration like 12h or 7d, or None'
                          rule: 'self == ''None'' || self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                            && duration(self.replace(''d'', ''h'')) >= duration(''1m'')
                            && duration(self.replace(''d'', ''h'')).getSeconds() +
                            (self.contains(''d'') ? int(self.split(''d'')[0]) : 0)
                            * 23 * 3600 <= 365 * 86400'
                      requestedAt:
                        description: |-
                          requestedAt requests a restore point that has every record acknowledged so far, and that is not thinned: set it to
                          the current time. Each new value creates one. It restarts no node, and has no effect with keep: None.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                    type: object
                  bucket:
                    description: bucket is the name of the bucket, of the container
                      on Azure, or of the PVC. It must exist.
                    maxLength: 253
                    pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                    type: string
                  credentialsSecretRef:
                    description: |-
                      credentialsSecretRef references a Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally
                      AWS_SESSION_TOKEN for S3, GOOGLE_CREDENTIALS_JSON for GCS, or AZURE_STORAGE_KEY for Azure. It can also have ca.crt
                      for the endpoint. Without it, the nodes use the workload identity that pods.serviceAccountName and pods.labels
                      give them.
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
                  deletionDelay:
                    description: deletionDelay is how long the objects of a deleted
                      topic stay in the bucket. Defaults to 1h.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'tieredStorage.deletionDelay must be between 1s and
                        3650d: write a duration like 90m, 7d or 1d12h (units: ms,
                        s, m, h and whole days d)'
                      rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                        && duration(self.replace(''d'', ''h'')) >= duration(''1s'')
                        && duration(self.replace(''d'', ''h'')).getSeconds() + (self.contains(''d'')
                        ? int(self.split(''d'')[0]) : 0) * 23 * 3600 <= 3650 * 86400'
                  endpoint:
                    description: endpoint is the URL of the store. Defaults to the
                      provider's own. A new value must lead to the same objects.
                    maxLength: 512
                    pattern: ^(https?://[^\s@?#/$][^\s@?#$]*)?$
                    type: string
                  pathStyle:
                    description: pathStyle puts the name of an S3 bucket in the path
                      instead of the host name, as most compatible stores require.
                    type: boolean
                  prefix:
                    description: |-
                      prefix is the path in the bucket, such as kafka/prod. It belongs to the first cluster that uses it, and must not be
                      within the prefix of another.
                    maxLength: 256
                    pattern: ^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$
                    type: string
                  provider:
                    description: |-
                      provider is S3 for Amazon S3 and compatible stores, GCS, Azure, or Directory for a ReadWriteMany PVC that all nodes
                      mount, as in highwater dev. The store must support conditional writes.
                    enum:
                    - S3
                    - GCS
                    - Azure
                    - Directory
                    maxLength: 16
                    type: string
                  region:
                    description: region is the region of an S3 bucket.
                    maxLength: 64
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                  restore:
                    description: |-
                      restore makes a new cluster start with the topics, configs, ACLs, credentials, quotas and group offsets in another
                      cluster's backup. It can be set only when the ReplicaSet is created. Removing it cancels a restore that has not
                      imported the metadata; any other continues. The replicas are placed afresh, with at most as many as there are
                      brokers. A topic gets no new partitions until each of its replicated ones has 2 in-sync replicas. A source PVC
                      stays mounted until the nodes' next restart.
                    properties:
                      at:
                        description: |-
                          at selects the source's last restore point at or before a time, such as 2026-01-31T12:00:00Z. Defaults to its
                          current backup. It is immutable once the metadata is imported.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      from:
                        description: |-
                          from is the bucket and prefix of the source, which the nodes only read. Its location can be corrected until the
                          metadata is imported.
                        properties:
                          account:
                            description: account of the source on Azure. Defaults
                              to that of tieredStorage.
                            maxLength: 24
                            pattern: ^[a-z0-9]{3,24}$
                            type: string
                          bucket:
                            description: bucket of the source. Defaults to that of
                              tieredStorage.
                            maxLength: 253
                            pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                            type: string
                            x-kubernetes-validations:
                            - message: 'S3 Express directory buckets do not list keys
                                in order: use a general purpose bucket'
                              optionalOldSelf: true
                              rule: '!(self.endsWith(''--x-s3'') || self.endsWith(''--xa-s3''))
                                || (oldSelf.hasValue() && oldSelf.value() == self)'
                          credentialsSecretRef:
                            description: credentialsSecretRef references credentials
                              that can read the source. Defaults to that of tieredStorage.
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
                          endpoint:
                            description: endpoint of the source. Defaults to that
                              of tieredStorage; an empty one selects the provider's
                              own.
                            maxLength: 512
                            pattern: ^(https?://[^\s@?#/$][^\s@?#$]*)?$
                            type: string
                          pathStyle:
                            description: pathStyle of the source on S3. Defaults to
                              that of tieredStorage.
                            type: boolean
                          prefix:
                            description: prefix of the source. Defaults to that of
                              tieredStorage.
                            maxLength: 256
                            pattern: ^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$
                            type: string
                          provider:
                            description: provider of the source. Defaults to that
                              of tieredStorage. With another provider, only prefix
                              has a default.
                            enum:
                            - S3
                            - GCS
                            - Azure
                            - Directory
                            maxLength: 16
                            type: string
                          region:
                            description: region of the source on S3. Defaults to that
                              of tieredStorage.
                            maxLength: 64
                            pattern: ^[a-zA-Z0-9._-]+$
                            type: string
                        type: object
                    required:
                    - from
                    type: object
                required:
                - bucket
                - prefix
                - provider
                type: object
                x-kubernetes-validations:
                - message: account is required for the provider Azure, and applies
                    to no other
                  rule: has(self.account) == (self.provider == 'Azure')
                - message: region and pathStyle apply only to the provider S3
                  rule: self.provider == 'S3' || !(has(self.region) || has(self.pathStyle))
                - fieldPath: .bucket
                  message: 'S3 Express directory buckets do not list keys in order:
                    use a general purpose bucket'
                  optionalOldSelf: true
                  rule: self.provider != 'S3' || !(self.bucket.endsWith('--x-s3')
                    || self.bucket.endsWith('--xa-s3')) || (oldSelf.hasValue() &&
                    oldSelf.value().bucket == self.bucket)
                - message: 'the provider Directory has no endpoint and no credentialsSecretRef:
                    set bucket to the name of a PVC'
                  rule: self.provider != 'Directory' || !(has(self.endpoint) || has(self.credentialsSecretRef))
                - fieldPath: .restore.from
                  message: a source with another provider needs its own bucket, and
                    on Azure its account
                  rule: '!has(self.restore) || self.restore.from.?provider.orValue(self.provider)
                    == self.provider || (has(self.restore.from.bucket) && (self.restore.from.provider
                    != ''Azure'' || has(self.restore.from.account)))'
                - fieldPath: .restore.from
                  message: account applies only to Azure, region and pathStyle only
                    to S3, and endpoint and credentialsSecretRef not to Directory
                  rule: '!has(self.restore) || [self.restore.from.?provider.orValue(self.provider)].all(p,
                    (p == ''Azure'' || !has(self.restore.from.account)) && (p == ''S3''
                    || !(has(self.restore.from.region) || has(self.restore.from.pathStyle)))
                    && (p != ''Directory'' || !(has(self.restore.from.endpoint) ||
                    has(self.restore.from.credentialsSecretRef))))'
                - fieldPath: .restore.from
                  message: 'a restore never writes to its source: give this cluster
                    a new prefix that neither contains the source''s nor is within
                    it'
                  rule: '!has(self.restore) || (has(self.restore.from.provider) &&
                    self.restore.from.provider != self.provider) || (has(self.restore.from.bucket)
                    && self.restore.from.bucket != self.bucket) || (has(self.restore.from.account)
                    && (!has(self.account) || self.restore.from.account != self.account))
                    || (has(self.restore.from.endpoint) && (has(self.endpoint) ? self.restore.from.endpoint
                    != self.endpoint : size(self.restore.from.endpoint) > 0)) || (has(self.restore.from.prefix)
                    && !(self.prefix + ''/'').startsWith(self.restore.from.prefix
                    + ''/'') && !self.restore.from.prefix.startsWith(self.prefix +
                    ''/''))'
              tls:
                description: |-
                  tls configures the certificates for the mutual TLS that the nodes and the operator always use. By default the
                  operator generates the CAs.
                properties:
                  certificateLifetime:
                    description: |-
                      certificateLifetime is the lifetime of the certificates of the nodes, the operator and the viewer. The operator
                      renews a certificate when a third of it is left. Defaults to 90d.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'certificateLifetime must be between 1h and 3650d:
                        write whole days and hours, like 90d or 12h'
                      rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]{1,6}h)?$'')
                        && duration(self.replace(''d'', ''h'')).getHours() + (self.contains(''d'')
                        ? int(self.split(''d'')[0]) : 0) * 23 >= 1 && duration(self.replace(''d'',
                        ''h'')).getHours() + (self.contains(''d'') ? int(self.split(''d'')[0])
                        : 0) * 23 <= 3650 * 24'
                  clientsCA:
                    description: clientsCA configures the CA of the Users' certificates.
                    properties:
                      lifetime:
                        description: |-
                          lifetime is the lifetime of a CA that the operator generates. The operator replaces the CA when a third of it is
                          left. Defaults to 3650d.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'lifetime must be between 1d and 7300d: write whole
                            days and hours, like 90d or 12h'
                          rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]{1,6}h)?$'')
                            && duration(self.replace(''d'', ''h'')).getHours() + (self.contains(''d'')
                            ? int(self.split(''d'')[0]) : 0) * 23 >= 24 && duration(self.replace(''d'',
                            ''h'')).getHours() + (self.contains(''d'') ? int(self.split(''d'')[0])
                            : 0) * 23 <= 7300 * 24'
                      revokeAt:
                        description: |-
                          revokeAt is rotateAt for a compromised CA. In addition, the nodes promptly stop trusting the replaced CAs that
                          were created up to that time, which disconnects the clients that still use certificates from them.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      rotateAt:
                        description: |-
                          rotateAt requests a rotation: set it to the current time, or to a later one to schedule it. The operator replaces
                          a CA that it generated up to that time, and the certificates that the CA issued.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      secret:
                        description: |-
                          secret names a Secret with a CA's tls.crt and tls.key, and optionally its root in ca.crt, to use in place of a
                          generated CA. The operator never modifies it.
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
                    x-kubernetes-validations:
                    - message: 'set secret or lifetime, not both: a supplied CA has
                        its own lifetime'
                      rule: '!has(self.secret) || !has(self.lifetime)'
                  clusterCA:
                    description: clusterCA configures the CA of the nodes, the operator
                      and the viewer. Clients verify the brokers with it.
                    properties:
                      lifetime:
                        description: |-
                          lifetime is the lifetime of a CA that the operator generates. The operator replaces the CA when a third of it is
                          left. Defaults to 3650d.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'lifetime must be between 1d and 7300d: write whole
                            days and hours, like 90d or 12h'
                          rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]{1,6}h)?$'')
                            && duration(self.replace(''d'', ''h'')).getHours() + (self.contains(''d'')
                            ? int(self.split(''d'')[0]) : 0) * 23 >= 24 && duration(self.replace(''d'',
                            ''h'')).getHours() + (self.contains(''d'') ? int(self.split(''d'')[0])
                            : 0) * 23 <= 7300 * 24'
                      revokeAt:
                        description: |-
                          revokeAt is rotateAt for a compromised CA. In addition, the nodes promptly stop trusting the replaced CAs that
                          were created up to that time, which disconnects the clients that still use certificates from them.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      rotateAt:
                        description: |-
                          rotateAt requests a rotation: set it to the current time, or to a later one to schedule it. The operator replaces
                          a CA that it generated up to that time, and the certificates that the CA issued.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                      secret:
                        description: |-
                          secret names a Secret with a CA's tls.crt and tls.key, and optionally its root in ca.crt, to use in place of a
                          generated CA. The operator never modifies it.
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
                    x-kubernetes-validations:
                    - message: 'set secret or lifetime, not both: a supplied CA has
                        its own lifetime'
                      rule: '!has(self.secret) || !has(self.lifetime)'
                  secrets:
                    description: secrets names ready-made certificates, such as those
                      of cert-manager, to use in place of a cluster CA.
                    properties:
                      nodePrefix:
                        description: |-
                          nodePrefix, followed by a node's ID, is the name of the node's Secret. The certificate needs the URI
                          highwater://NAMESPACE/REPLICASET/node/ID, the pod's DNS name, and the usages server auth and client auth.
                        maxLength: 240
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?\.)*[a-z0-9][-a-z0-9]*$
                        type: string
                      operator:
                        description: operator names the Secret with the certificate
                          for the URI highwater://NAMESPACE/REPLICASET/operator.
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
                      viewer:
                        description: viewer names the Secret with the certificate
                          for the URI highwater://NAMESPACE/REPLICASET/viewer.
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
                    required:
                    - nodePrefix
                    - operator
                    - viewer
                    type: object
                  userCertificateLifetime:
                    description: |-
                      userCertificateLifetime is the lifetime of the Users' certificates. A client must load its renewed Secret within
                      the last third of it. Defaults to 365d.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'userCertificateLifetime must be between 1h and 3650d:
                        write whole days and hours, like 90d or 12h'
                      rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]{1,6}h)?$'')
                        && duration(self.replace(''d'', ''h'')).getHours() + (self.contains(''d'')
                        ? int(self.split(''d'')[0]) : 0) * 23 >= 1 && duration(self.replace(''d'',
                        ''h'')).getHours() + (self.contains(''d'') ? int(self.split(''d'')[0])
                        : 0) * 23 <= 3650 * 24'
                type: object
                x-kubernetes-validations:
                - message: 'tls.secrets excludes tls.clusterCA and tls.certificateLifetime:
                    the issuer of those Secrets controls both'
                  rule: '!has(self.secrets) || !has(self.clusterCA) && !has(self.certificateLifetime)'
              transactions:
                description: transactions enables transactions in an upgraded cluster,
                  and limits them.
                minProperties: 1
                properties:
                  idExpiration:
                    description: |-
                      idExpiration is how long an unused transactional id is kept (transactional.id.expiration.ms). Defaults to 7d. A
                      change applies within about 2 minutes, without a restart.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'transactions.idExpiration must be between 1s and 596h:
                        write a duration like 90m, 7d or 1d12h (units: ms, s, m, h
                        and whole days d)'
                      rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                        && duration(self.replace(''d'', ''h'')) >= duration(''1s'')
                        && duration(self.replace(''d'', ''h'')).getSeconds() + (self.contains(''d'')
                        ? int(self.split(''d'')[0]) : 0) * 23 * 3600 <= 596 * 3600'
                  maxTimeout:
                    description: |-
                      maxTimeout is the longest transaction timeout that a producer may request (transaction.max.timeout.ms). Defaults
                      to 15m; Flink requests 1h by default. A change applies within about 2 minutes, without a restart.
                    maxLength: 32
                    minLength: 2
                    type: string
                    x-kubernetes-validations:
                    - message: 'transactions.maxTimeout must be between 1s and 596h:
                        write a duration like 90m, 7d or 1d12h (units: ms, s, m, h
                        and whole days d)'
                      rule: 'self != '''' && self.matches(''^([0-9]{1,5}d)?([0-9]+([.][0-9]+)?(ms|s|m|h))*$'')
                        && duration(self.replace(''d'', ''h'')) >= duration(''1s'')
                        && duration(self.replace(''d'', ''h'')).getSeconds() + (self.contains(''d'')
                        ? int(self.split(''d'')[0]) : 0) * 23 * 3600 <= 596 * 3600'
                  version:
                    description: |-
                      version is the level of the feature transaction.version, and must be 2. New clusters start at that level. In a
                      cluster that 0.2.0 or earlier created, setting it enables transactions once every node runs, without a
                      restart. Removing the field leaves the level as it is.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                    x-kubernetes-validations:
                    - message: 'transactions.version must be 2: omit it to leave the
                        level as it is; it cannot be lowered, because earlier releases
                        would expose aborted records'
                      rule: self == 2
                type: object
              updateStrategy:
                description: updateStrategy configures rolling updates.
                properties:
                  maintenance:
                    description: |-
                      maintenance limits when the operator restarts a working pod or replaces a volume to apply a change of the spec.
                      Repairs, scaling, voter changes and restartedAt do not wait. Defaults to any time.
                    properties:
                      timeZone:
                        description: timeZone is the IANA name of the windows' time
                          zone, such as Europe/Berlin. Defaults to UTC.
                        maxLength: 64
                        minLength: 1
                        type: string
                      windows:
                        description: windows lists the periods in which a restart
                          may begin.
                        items:
                          description: MaintenanceWindow is a period of wall-clock
                            time that recurs every week.
                          properties:
                            days:
                              description: days lists the days on which the window
                                opens. Defaults to every day.
                              items:
                                description: Weekday is the English name of a day
                                  of the week.
                                enum:
                                - Monday
                                - Tuesday
                                - Wednesday
                                - Thursday
                                - Friday
                                - Saturday
                                - Sunday
                                type: string
                              maxItems: 7
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: set
                            end:
                              description: end is when the window closes, such as
                                "04:00". Unless it is later than start, it is on the
                                next day.
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: must be a time of day as HH:MM, such as 02:00;
                                  midnight is 00:00
                                rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                            start:
                              description: start is when the window opens, such as
                                "22:00".
                              maxLength: 16
                              type: string
                              x-kubernetes-validations:
                              - message: must be a time of day as HH:MM, such as 02:00;
                                  midnight is 00:00
                                rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                          required:
                          - end
                          - start
                          type: object
                        maxItems: 32
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - windows
                    type: object
                  minReadySeconds:
                    description: |-
                      minReadySeconds is how long a pod must be ready before it receives leaderships and another pod may be restarted or
                      evicted. It must cover the time for which DNS caches keep a pod's previous address. Defaults to 30, or to 0 if the
                      operator runs with --hosts-file.
                    format: int32
                    maximum: 3600
                    minimum: 0
                    type: integer
                  type:
                    description: |-
                      type is Node to restart one node at a time, or Rack to restart as many brokers of one rack together as min ISR and
                      the quorum allow. Brokers without a rack restart one at a time. Defaults to Node.
                    enum:
                    - Node
                    - Rack
                    type: string
                type: object
            required:
            - quorum
            - replicas
            - storage
            type: object
            x-kubernetes-validations:
            - message: replicas must be at least quorum.voters when quorum.mode is
                Combined
              rule: self.quorum.mode != 'Combined' || self.quorum.voters <= self.replicas
            - message: 'broker IDs end at 999: lower replicas, or drop IDs from removedBrokers'
              rule: '!has(self.removedBrokers) || self.replicas + size(self.removedBrokers)
                <= 1000'
            - message: defaults.replicationFactor must not exceed replicas
              rule: self.?defaults.?replicationFactor.orValue(self.replicas) <= self.replicas
            - message: 'a listener without tls or with the authentication None exposes
                records: secure it, or set clientAccess to Open'
              rule: self.?clientAccess.orValue('Authenticated') == 'Open' || !has(self.listeners)
                || self.listeners.all(l, l.tls && !(has(l.authentication) && 'None'
                in l.authentication))
            - message: 'the authorization modes Audit and Disabled let every client
                do everything: remove mode, or set clientAccess to Open'
              rule: self.?clientAccess.orValue('Authenticated') == 'Open' || self.?authorization.?mode.orValue('Enforce')
                == 'Enforce'
            - message: 'networkPolicyPeers of a listener require spec.networkPolicy:
                add networkPolicy: {} to the spec'
              rule: has(self.networkPolicy) || !has(self.listeners) || self.listeners.all(l,
                !has(l.networkPolicyPeers))
            - message: 'tenants with users require authorization in the mode Enforce,
                because only ACLs confine a User to its prefix: add authorization:
                {}, or remove users from the tenants'
              rule: '!has(self.tenants) || (has(self.authorization) ? self.authorization.?mode.orValue(''Enforce'')
                == ''Enforce'' : self.?clientAccess.orValue(''Authenticated'') !=
                ''Open'') || self.tenants.all(t, !has(t.users))'
          status:
            default:
              observedGeneration: 0
            description: status is the observed state of the cluster.
            properties:
              aclHostRanges:
                description: aclHostRanges is true if ACLs whose host is a CIDR range
                  are in force. See spec.authorization.hostRanges.
                type: boolean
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
              backup:
                description: backup describes what a restore would recover. It is
                  unset until the first backup is complete.
                properties:
                  recoveryPoint:
                    description: |-
                      recoveryPoint is a time up to which the bucket has the metadata, the group offsets and all acknowledged records, by
                      the brokers' clocks. It never decreases, and is updated at most every 30s.
                      It does not cover a tenant's topic while it has remote.log.copy.disable, and until its uploads have caught up afterwards.
                      Nor does it cover a topic while that is being restored by itself.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - recoveryPoint
                type: object
              bucket:
                description: |-
                  bucket is the bucket that the cluster owns. It is set once a broker has verified it, and its location then never
                  changes.
                properties:
                  account:
                    description: account is the storage account. Azure requires it.
                    maxLength: 24
                    pattern: ^[a-z0-9]{3,24}$
                    type: string
                  bucket:
                    description: bucket is the name of the bucket, of the container
                      on Azure, or of the PVC. It must exist.
                    maxLength: 253
                    pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                    type: string
                  credentialsSecretRef:
                    description: |-
                      credentialsSecretRef references a Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally
                      AWS_SESSION_TOKEN for S3, GOOGLE_CREDENTIALS_JSON for GCS, or AZURE_STORAGE_KEY for Azure. It can also have ca.crt
                      for the endpoint. Without it, the nodes use the workload identity that pods.serviceAccountName and pods.labels
                      give them.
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
                  endpoint:
                    description: endpoint is the URL of the store. Defaults to the
                      provider's own. A new value must lead to the same objects.
                    maxLength: 512
                    pattern: ^(https?://[^\s@?#/$][^\s@?#$]*)?$
                    type: string
                  pathStyle:
                    description: pathStyle puts the name of an S3 bucket in the path
                      instead of the host name, as most compatible stores require.
                    type: boolean
                  prefix:
                    description: |-
                      prefix is the path in the bucket, such as kafka/prod. It belongs to the first cluster that uses it, and must not be
                      within the prefix of another.
                    maxLength: 256
                    pattern: ^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$
                    type: string
                  provider:
                    description: |-
                      provider is S3 for Amazon S3 and compatible stores, GCS, Azure, or Directory for a ReadWriteMany PVC that all nodes
                      mount, as in highwater dev. The store must support conditional writes.
                    enum:
                    - S3
                    - GCS
                    - Azure
                    - Directory
                    maxLength: 16
                    type: string
                  region:
                    description: region is the region of an S3 bucket.
                    maxLength: 64
                    pattern: ^[a-zA-Z0-9._-]+$
                    type: string
                required:
                - bucket
                - prefix
                - provider
                type: object
              clientAccess:
                description: clientAccess is the value of spec.clientAccess that the
                  operator applies.
                enum:
                - Authenticated
                - Open
                type: string
              clusterId:
                description: clusterId is the Kafka cluster ID. A ReplicaSet that
                  adopts retained PVCs keeps their cluster ID.
                maxLength: 22
                type: string
              conditions:
                description: |-
                  conditions has the types Ready, QuorumAvailable, ReplicasAvailable, PartitionsInSync, Progressing,
                  SnapshotInstalling, Balanced, Secured, CertificatesValid, Reconciling and Stalled. Tiered storage adds
                  BucketAvailable, BackupCurrent, RestorePointsValid and Restored, and a relayed topic adds Relaying.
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
                description: config lists the broker configs that the operator manages,
                  and those that have no effect.
                properties:
                  appliedGeneration:
                    description: appliedGeneration is the latest metadata.generation
                      with which the committed configs have matched.
                    format: int64
                    type: integer
                  managedKeys:
                    description: |-
                      managedKeys lists the cluster-wide broker configs that follow spec.config. The operator resets one that leaves the
                      spec, and then removes it from this list. It never changes a config that is not listed.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                  withoutEffect:
                    description: |-
                      withoutEffect lists the configs that spec.config or a Kafka client has set and that mean nothing in Highwater, such
                      as num.io.threads.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 256
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
                x-kubernetes-map-type: atomic
              disruptions:
                description: |-
                  disruptions lists the nodes that are being restarted or removed. An entry stays until its node has rejoined the
                  quorum and its ISRs, or is gone.
                items:
                  description: Disruption is a restart or removal in progress. The
                    operator records it before it deletes the pod.
                  properties:
                    nodeId:
                      description: nodeId is the ID of the node.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    podUID:
                      description: podUID identifies the pod that is stopped. It is
                        empty if the pod was gone before the operator noticed.
                      maxLength: 64
                      type: string
                    reason:
                      description: reason is Update, VolumeReplacement, ScaleDown,
                        or PodDeleted if the operator did not initiate the disruption.
                      enum:
                      - Update
                      - VolumeReplacement
                      - ScaleDown
                      - PodDeleted
                      type: string
                    startedAt:
                      description: startedAt is when the disruption was recorded.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                  required:
                  - nodeId
                  - podUID
                  - reason
                  - startedAt
                  type: object
                maxItems: 1024
                type: array
                x-kubernetes-list-map-keys:
                - nodeId
                x-kubernetes-list-type: map
              format:
                description: format shows whether the last upgrade is finalized. It
                  is unset while a node runs 0.4.0 or earlier.
                properties:
                  finalizesAt:
                    description: |-
                      finalizesAt is when the operator raises version, which ends the possibility of a rollback. It is set while every
                      node runs a newer release than version and spec.formatVersion is unset.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  version:
                    description: |-
                      version is 6 once the upgrade to 0.6.0 is finalized. At 5 or 4, the nodes can be rolled back to 0.5.0. It is unset
                      while a new cluster starts.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                type: object
                x-kubernetes-map-type: atomic
              guarded:
                description: guarded records the settings that stay in force if the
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
              listeners:
                description: listeners lists the addresses that clients connect to.
                items:
                  description: ListenerStatus describes a client listener.
                  properties:
                    applied:
                      description: |-
                        applied is the entry of spec.listeners that is in force, as JSON. While state is Changing or Removing, it is the
                        previous entry, which new pods get for as long as restarts wait.
                      maxLength: 1572864
                      type: string
                    bootstrap:
                      description: |-
                        bootstrap is the comma-separated host:port list to use as bootstrap.servers. It is empty until all brokers serve
                        the listener and it has an address.
                      maxLength: 1024
                      type: string
                    connectionProblem:
                      description: |-
                        connectionProblem is set while the operator reaches no broker at an address of the listener's TLSRoutes or Routes.
                        It does not affect readiness, because clients may use another network.
                      maxLength: 1024
                      type: string
                    name:
                      description: name of the listener.
                      maxLength: 63
                      type: string
                    oidcBrokers:
                      description: oidcBrokers lists the brokers that cannot fetch
                        the OIDC provider's keys. It is unset if there is none.
                      properties:
                        withStaleKeys:
                          description: withStaleKeys lists those that use the keys
                            on their volumes.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: -2147483648
                            type: integer
                          maxItems: 1024
                          type: array
                          x-kubernetes-list-type: atomic
                        withoutKeys:
                          description: withoutKeys lists those that have never been
                            able to fetch the keys.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: -2147483648
                            type: integer
                          maxItems: 1024
                          type: array
                          x-kubernetes-list-type: atomic
                      type: object
                      x-kubernetes-map-type: atomic
                    oidcProblem:
                      description: oidcProblem is set while a broker cannot fetch
                        the keys of the listener's OIDC provider.
                      maxLength: 1024
                      type: string
                    port:
                      description: port is the listener's port in the spec. Like the
                        following fields, it is omitted without spec.listeners.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    routeProblem:
                      description: routeProblem is set while one of the listener's
                        TLSRoutes or Routes is missing or not accepted.
                      maxLength: 1024
                      type: string
                    routeRejectedSince:
                      description: |-
                        routeRejectedSince is set while the bootstrap route is known to carry no clients. After 2 minutes, a change of the
                        listener's addresses no longer waits for a maintenance window.
                      format: date-time
                      pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                      type: string
                    security:
                      description: security is how clients must connect. It is omitted
                        for plaintext without authentication.
                      properties:
                        authentication:
                          description: authentication lists the methods that clients
                            may use.
                          items:
                            description: AuthenticationMethod is a way in which a
                              client proves its identity.
                            enum:
                            - ScramSHA512
                            - ScramSHA256
                            - Plain
                            - ServiceAccount
                            - OIDC
                            - Certificate
                            - None
                            type: string
                          maxItems: 5
                          type: array
                          x-kubernetes-list-type: set
                        tls:
                          description: tls indicates whether connections are encrypted.
                          type: boolean
                      required:
                      - tls
                      type: object
                    state:
                      description: |-
                        state is Ready, Pending until all brokers serve the listener and have an address, Changing while a broker serves
                        it with the previous settings, or Removing.
                      enum:
                      - Ready
                      - Pending
                      - Changing
                      - Removing
                      type: string
                    type:
                      description: type is how clients reach the listener.
                      enum:
                      - Internal
                      - ClusterIP
                      - NodePort
                      - LoadBalancer
                      - TLSRoute
                      - Route
                      type: string
                  required:
                  - bootstrap
                  - name
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              nodes:
                description: nodes has one entry for each node.
                items:
                  description: NodeStatus is the observed state of one node. It is
                    updated on state transitions, and while a slow startup advances.
                  properties:
                    directoryId:
                      description: directoryId is the directory ID assigned to the
                        node's volume.
                      maxLength: 22
                      type: string
                    flush:
                      description: |-
                        flush is Always if this broker started with that value of spec.defaults.flush, and otherwise PageCache. Unset until
                        the broker reports it.
                      enum:
                      - Auto
                      - PageCache
                      - Always
                      type: string
                    formatted:
                      description: |-
                        formatted is true once the node has used its volume. After that, an empty volume is reported as VolumeLost
                        instead of being formatted.
                      type: boolean
                    id:
                      description: id is the node ID.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    lastSnapshotInstall:
                      description: lastSnapshotInstall is the most recently completed
                        metadata snapshot install.
                      properties:
                        bytes:
                          description: bytes is the size of the snapshot, or 0 if
                            the node caught up from the log instead.
                          format: int64
                          type: integer
                        endedAt:
                          description: endedAt is when the node had applied all metadata
                            that was committed at startedAt.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        id:
                          description: id identifies the install.
                          maxLength: 22
                          type: string
                        snapshotId:
                          description: snapshotId is the snapshot that was installed.
                          maxLength: 64
                          type: string
                        startedAt:
                          description: startedAt is when the install started.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                      required:
                      - bytes
                      - endedAt
                      - id
                      - snapshotId
                      - startedAt
                      type: object
                    logDir:
                      description: |-
                        logDir is the state of the node's data directory, or of a voter's metadata directory. It is unset until the node
                        first uses the directory.
                      enum:
                      - Online
                      - Offline
                      type: string
                    logDirReason:
                      description: 'logDirReason is why the data directory is offline:
                        DiskFull, ReadOnly, IOError or Unreadable.'
                      maxLength: 64
                      type: string
                    logRecovery:
                      description: logRecovery is set from when the operator observes
                        the broker opening its logs until the broker is unfenced.
                      properties:
                        lastProgressAt:
                          description: lastProgressAt is when the operator last observed
                            progress.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        remainingBytes:
                          description: remainingBytes is how much the broker has yet
                            to verify after an unclean shutdown.
                          format: int64
                          type: integer
                        remainingLogs:
                          description: remainingLogs is the number of logs that the
                            broker has yet to open.
                          format: int64
                          type: integer
                        stalled:
                          description: stalled is true if the running node has reported
                            no progress for 40s.
                          type: boolean
                      type: object
                      x-kubernetes-map-type: atomic
                    metadata:
                      description: metadata indicates whether the node is caught up
                        with the metadata log. It is unset until the node reports
                        it.
                      enum:
                      - Current
                      - Behind
                      type: string
                    metadataLoad:
                      description: metadataLoad is set from when the operator observes
                        the node loading its metadata until its container is ready.
                      properties:
                        complete:
                          description: complete is true once the node has applied
                            all metadata that it knows to be committed.
                          type: boolean
                        lastProgressAt:
                          description: lastProgressAt is when the operator last observed
                            progress.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        readBytes:
                          description: readBytes is how much the node has read from
                            its metadata directory. It reads the log several times.
                          format: int64
                          type: integer
                        stalled:
                          description: stalled is true if the running node has reported
                            no progress for 40s.
                          type: boolean
                      type: object
                      x-kubernetes-map-type: atomic
                    pod:
                      description: pod is the name of the node's pod.
                      maxLength: 63
                      type: string
                    podReady:
                      description: podReady is true if the node's pod is Ready.
                      type: boolean
                    rack:
                      description: rack is the rack with which the broker is registered,
                        if any.
                      maxLength: 255
                      type: string
                    removing:
                      description: removing is true while a scale-down reassigns the
                        broker's replicas and removes it.
                      type: boolean
                    replicaLagTimeMax:
                      description: |-
                        replicaLagTimeMax is the value of spec.defaults.replicaLagTimeMax that this broker runs with. Unset until the
                        broker reports it.
                      maxLength: 32
                      type: string
                    role:
                      description: role is Data for a broker, Voter for a dedicated
                        voter, or Combined for a node that is both.
                      enum:
                      - Data
                      - Voter
                      - Combined
                      type: string
                    snapshotInstall:
                      description: snapshotInstall is the metadata snapshot install
                        in progress, if any.
                      properties:
                        id:
                          description: id identifies the install. It does not change
                            if the node restarts or switches to another snapshot.
                          maxLength: 22
                          type: string
                        lastFailure:
                          description: lastFailure is the reason for the most recent
                            failed download, if any.
                          maxLength: 64
                          type: string
                        lastProgressAt:
                          description: lastProgressAt is when the operator last observed
                            progress.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        logEndOffset:
                          description: logEndOffset is the end of the node's metadata
                            log. It advances after the download, while the node catches
                            up.
                          format: int64
                          type: integer
                        maxReceivedBytes:
                          description: maxReceivedBytes is the highest value that
                            receivedBytes has had.
                          format: int64
                          type: integer
                        receivedBytes:
                          description: receivedBytes is how much of the snapshot the
                            node has downloaded. It is up to 15s old.
                          format: int64
                          type: integer
                        restarts:
                          description: |-
                            restarts is how often the operator has seen receivedBytes fall since the pod was created. From 3 on, only bytes
                            beyond maxReceivedBytes count as progress.
                          format: int32
                          maximum: 2147483647
                          minimum: -2147483648
                          type: integer
                        snapshotId:
                          description: snapshotId is the end offset and epoch of the
                            snapshot being installed.
                          maxLength: 64
                          type: string
                        stalled:
                          description: stalled is true if the running node has reported
                            no progress for 40s.
                          type: boolean
                        startedAt:
                          description: startedAt is when the install started.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        totalBytes:
                          description: totalBytes is the size of the snapshot. It
                            is unset until the first bytes arrive.
                          format: int64
                          type: integer
                      required:
                      - id
                      - snapshotId
                      - startedAt
                      type: object
                    state:
                      description: state is the broker's registration state in the
                        committed metadata. It is unset for dedicated voters.
                      enum:
                      - Unregistered
                      - Fenced
                      - Unfenced
                      - ShuttingDown
                      type: string
                    version:
                      description: version is that of the binary, as the node last
                        reported it. Nodes of 0.4.0 or earlier report none.
                      maxLength: 64
                      type: string
                  required:
                  - formatted
                  - id
                  - pod
                  - podReady
                  - role
                  type: object
                maxItems: 1024
                type: array
                x-kubernetes-list-map-keys:
                - id
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              partitions:
                description: partitions counts the cluster's partitions by state.
                  Counts that change frequently can be up to 15s old.
                properties:
                  damaged:
                    description: damaged is the number of partitions with a corrupt
                      replica.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  offline:
                    description: offline is the number of partitions without a leader.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  reassigning:
                    description: reassigning is the number of partitions with a reassignment
                      in progress.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  total:
                    description: total is the number of partitions.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  underMinISR:
                    description: underMinISR is the number of partitions whose ISR
                      is smaller than the effective minInSyncReplicas.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  underReplicated:
                    description: |-
                      underReplicated is the number of partitions with an out-of-sync replica, ignoring replicas that a reassignment is
                      adding.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  unmanaged:
                    description: |-
                      unmanaged is the number of partitions that no Topic, Partition or Mirror manages, not counting internal topics
                      such as __consumer_offsets.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - offline
                - total
                - underMinISR
                - underReplicated
                - unmanaged
                type: object
              progress:
                description: progress summarizes the Progressing condition for kubectl
                  get, such as "Updating 2/6". Do not parse it.
                maxLength: 128
                type: string
              queues:
                description: queues shows whether the cluster serves share groups.
                properties:
                  enabled:
                    description: enabled is true if clients can use share groups.
                    type: boolean
                  pending:
                    description: |-
                      pending is true in a new cluster without spec.queues, until all its nodes run and queues are enabled. It also
                      ends if a broker runs a release without them.
                    type: boolean
                required:
                - enabled
                type: object
              quorum:
                description: quorum is the observed state of the metadata quorum.
                properties:
                  epoch:
                    description: epoch is the quorum's leader epoch.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  leaderId:
                    description: leaderId is the node ID of the quorum leader (the
                      active controller), or -1 if there is no leader.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  observers:
                    description: |-
                      observers lists the nodes that are joining or have left the voter set. They replicate the metadata log but do not
                      vote.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  voters:
                    description: voters lists the node IDs in the latest committed
                      voter set.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - epoch
                - leaderId
                type: object
              rebalance:
                description: rebalance records the rebalance in progress and the last
                  completed one.
                properties:
                  brokers:
                    description: brokers is the number of brokers that the last completed
                      rebalance covered.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  budget:
                    description: budget is what automatic rebalances have copied.
                    properties:
                      day:
                        description: day is the last date in UTC with an automatic
                          copy, such as 2026-01-31.
                        maxLength: 10
                        type: string
                      usedBytes:
                        description: usedBytes is the size of the copies that were
                          planned on that day.
                        format: int64
                        type: integer
                    required:
                    - day
                    - usedBytes
                    type: object
                  lastRequest:
                    description: lastRequest is the value of spec.rebalance.requestedAt
                      that was last carried out.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  overload:
                    description: |-
                      overload is a broker that was well above the others in the last complete measurement, preferably one that moves
                      can relieve.
                    properties:
                      broker:
                        description: broker is the broker's ID.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      partitions:
                        description: partitions names those that contribute most.
                        items:
                          maxLength: 260
                          type: string
                        maxItems: 3
                        type: array
                        x-kubernetes-list-type: atomic
                      percentOfMean:
                        description: percentOfMean compares the broker with the mean
                          of all brokers.
                        format: int32
                        maximum: 2147483647
                        minimum: -2147483648
                        type: integer
                      reason:
                        description: reason is that of the Balanced condition.
                        maxLength: 64
                        type: string
                      volume:
                        description: volume is true if the excess is in the stored
                          bytes, and false if it is in the traffic.
                        type: boolean
                    required:
                    - broker
                    - percentOfMean
                    - reason
                    type: object
                  relief:
                    description: relief is set while the rebalance moves partitions
                      off busy brokers or full volumes.
                    properties:
                      generation:
                        description: generation is that of the spec for which the
                          moves were planned.
                        format: int64
                        type: integer
                      moves:
                        description: moves are the current batch. The operator records
                          them before it starts them.
                        items:
                          description: PlannedMove is a reassignment that starts only
                            if the partition has not changed since it was planned.
                          properties:
                            index:
                              description: index is the partition's index.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            partitionEpoch:
                              description: partitionEpoch is the partition's epoch
                                before the move.
                              format: int32
                              maximum: 2147483647
                              minimum: -2147483648
                              type: integer
                            replicas:
                              description: replicas is the new assignment, with the
                                preferred leader first.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: -2147483648
                                type: integer
                              maxItems: 1000
                              type: array
                              x-kubernetes-list-type: atomic
                            topic:
                              description: topic is the name of the Kafka topic.
                              maxLength: 249
                              type: string
                          required:
                          - index
                          - partitionEpoch
                          - replicas
                          - topic
                          type: object
                        maxItems: 100
                        type: array
                        x-kubernetes-list-type: atomic
                    required:
                    - generation
                    type: object
                  startedAt:
                    description: startedAt is when the rebalance in progress started.
                      It is unset if there is none.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  trafficUnknown:
                    description: trafficUnknown is why there is no current measurement.
                      It is set only with spec.rebalance.automatic.
                    maxLength: 256
                    type: string
                type: object
                x-kubernetes-map-type: atomic
              replicas:
                description: replicas is the number of broker pods.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              restore:
                description: restore describes the restore that the cluster started
                  with.
                properties:
                  backupTime:
                    description: backupTime is when the source uploaded the metadata
                      that this cluster has imported. It is unset until the import.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  completedAt:
                    description: completedAt is when the operator observed that the
                      cluster no longer needs the source.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  from:
                    description: from is the source. The nodes get it until the restore
                      is complete, even if it is removed from the spec.
                    properties:
                      account:
                        description: account is the storage account. Azure requires
                          it.
                        maxLength: 24
                        pattern: ^[a-z0-9]{3,24}$
                        type: string
                      bucket:
                        description: bucket is the name of the bucket, of the container
                          on Azure, or of the PVC. It must exist.
                        maxLength: 253
                        pattern: ^[a-zA-Z0-9][a-zA-Z0-9._-]*$
                        type: string
                      credentialsSecretRef:
                        description: |-
                          credentialsSecretRef references a Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally
                          AWS_SESSION_TOKEN for S3, GOOGLE_CREDENTIALS_JSON for GCS, or AZURE_STORAGE_KEY for Azure. It can also have ca.crt
                          for the endpoint. Without it, the nodes use the workload identity that pods.serviceAccountName and pods.labels
                          give them.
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
                      endpoint:
                        description: endpoint is the URL of the store. Defaults to
                          the provider's own. A new value must lead to the same objects.
                        maxLength: 512
                        pattern: ^(https?://[^\s@?#/$][^\s@?#$]*)?$
                        type: string
                      pathStyle:
                        description: pathStyle puts the name of an S3 bucket in the
                          path instead of the host name, as most compatible stores
                          require.
                        type: boolean
                      prefix:
                        description: |-
                          prefix is the path in the bucket, such as kafka/prod. It belongs to the first cluster that uses it, and must not be
                          within the prefix of another.
                        maxLength: 256
                        pattern: ^[a-zA-Z0-9_][a-zA-Z0-9._=-]*(/[a-zA-Z0-9_][a-zA-Z0-9._=-]*)*$
                        type: string
                      provider:
                        description: |-
                          provider is S3 for Amazon S3 and compatible stores, GCS, Azure, or Directory for a ReadWriteMany PVC that all nodes
                          mount, as in highwater dev. The store must support conditional writes.
                        enum:
                        - S3
                        - GCS
                        - Azure
                        - Directory
                        maxLength: 16
                        type: string
                      region:
                        description: region is the region of an S3 bucket.
                        maxLength: 64
                        pattern: ^[a-zA-Z0-9._-]+$
                        type: string
                    required:
                    - bucket
                    - prefix
                    - provider
                    type: object
                  missing:
                    description: |-
                      missing names what the restore has skipped because the source's objects were missing or corrupt, such as
                      "orders-0 offsets 100-199". It has up to 100 entries; the brokers' logs name all.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                  recoveryPoint:
                    description: |-
                      recoveryPoint is a time up to which the backup has all acknowledged records. Partitions can have later ones. It is
                      unset for a backup of release 0.3.0.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  restorePoint:
                    description: restorePoint is the time of the restore point that
                      restore.at has selected.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - from
                type: object
              restorePoints:
                description: restorePoints describes the earlier states that the backup
                  keeps. It is unset without any.
                properties:
                  count:
                    description: count is their number. Like newest, it is updated
                      at most every 30s.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  damaged:
                    description: damaged is the number of those in which the last
                      check has found missing or corrupt objects.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  erased:
                    description: erased lists the topics in backup.erase that the
                      selected restore points no longer offer.
                    items:
                      maxLength: 249
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  newest:
                    description: newest is the time of the latest one.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  oldest:
                    description: oldest is the earliest time that a restore can name.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  requested:
                    description: requested is the time of the one that backup.requestedAt
                      has requested. It is unset until that exists.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  requestedAt:
                    description: requestedAt is the value of backup.requestedAt that
                      requested belongs to.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - count
                - newest
                - oldest
                type: object
              rollout:
                description: rollout is the progress of the rolling update. It is
                  unset if there is none.
                properties:
                  startedAt:
                    description: startedAt is when the operator first found an outdated
                      pod.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  totalNodes:
                    description: totalNodes is the number of nodes, including dedicated
                      voters.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  updatedNodes:
                    description: updatedNodes is the number of nodes that run the
                      current spec and have rejoined the cluster.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - startedAt
                - totalNodes
                - updatedNodes
                type: object
              selector:
                description: selector is the label selector of the broker pods.
                maxLength: 512
                type: string
              tenants:
                description: tenants identifies present and past tenants. The PVCs
                  have a copy.
                items:
                  description: TenantStatus identifies the namespace of a tenant.
                  properties:
                    grantedUID:
                      description: |-
                        grantedUID is that of the last one with the grant.
                        If it differs, the grant is suspended.
                      maxLength: 64
                      type: string
                    namespace:
                      description: namespace is the name in spec.tenants.
                      maxLength: 63
                      type: string
                    prefix:
                      description: prefix is the first that grantedUID had.
                      maxLength: 48
                      type: string
                    readerUID:
                      description: readerUID is the namespaceUID that a Topic's readers
                        need.
                      maxLength: 64
                      type: string
                    uid:
                      description: uid is that of the last namespace with this name.
                      maxLength: 64
                      type: string
                  required:
                  - namespace
                  - uid
                  type: object
                maxItems: 512
                type: array
                x-kubernetes-list-type: atomic
              tls:
                description: tls describes mutual TLS among the nodes. It is absent
                  if no node uses it.
                properties:
                  certificates:
                    description: certificates lists the validity of the certificates
                      in the operator's Secrets.
                    items:
                      description: CertificateStatus is the validity of a certificate.
                      properties:
                        name:
                          description: |-
                            name is cluster-ca, cluster-ca/issuer, clients-ca, node, operator, viewer, listener/NAME, listener/NAME/issuer or
                            listener/NAME/client-ca. Of the nodes' certificates and of the CAs in a chain, the entry describes the first to
                            expire; of a listener's client CAs, the last.
                          maxLength: 64
                          type: string
                        notAfter:
                          description: notAfter is the end of the validity.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                        notBefore:
                          description: notBefore is the start of the validity.
                          format: date-time
                          pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                          type: string
                      required:
                      - name
                      - notAfter
                      - notBefore
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  stage:
                    description: stage is the stage in which new pods start.
                    enum:
                    - "Off"
                    - Accept
                    - Prefer
                    - Require
                    type: string
                required:
                - stage
                type: object
              transactions:
                description: transactions shows whether the cluster serves transactions,
                  and at which feature level.
                properties:
                  enabled:
                    description: enabled is true if clients can use transactions.
                    type: boolean
                  version:
                    description: |-
                      version is the level of the feature transaction.version in the committed metadata. At 0, transactions are enabled
                      only if the topic __transaction_state exists, as in data directories from Apache Kafka.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                required:
                - enabled
                - version
                type: object
              version:
                description: version is the one that all nodes have reported. It is
                  unset while they differ, as during an upgrade.
                maxLength: 64
                type: string
              volumes:
                description: volumes describes the bound volumes, which limit how
                  the storage settings can change.
                properties:
                  brokerSize:
                    description: brokerSize is the size of the smallest volume of
                      a broker. It is unset while no broker has one.
                    maxLength: 32
                    type: string
                  voterSize:
                    description: voterSize is the size of the smallest volume of a
                      dedicated voter. It is unset while no dedicated voter has one.
                    maxLength: 32
                    type: string
                type: object
                x-kubernetes-map-type: atomic
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name is part of pod and Service names: use at most 50
            lowercase letters, digits and dashes, starting with a letter and not ending
            with a dash'
          rule: size(self.metadata.name) <= 50 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
        - fieldPath: .spec.storage.size
          message: 'storage.size cannot be decreased below the smallest volume, because
            Kubernetes cannot shrink one: use at least status.volumes.brokerSize,
            or set storage.updatePolicy to Replace'
          rule: self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size))
            || !quantity(string(self.spec.storage.size)).isLessThan(quantity(string(oldSelf.spec.storage.size)))
            || (oldSelf.?status.volumes.hasValue() && (!has(oldSelf.status.volumes.brokerSize)
            || !quantity(string(self.spec.storage.size)).isLessThan(quantity(oldSelf.status.volumes.brokerSize))))
        - fieldPath: .spec.quorum.storage.size
          message: 'quorum.storage.size cannot be decreased below the smallest volume,
            because Kubernetes cannot shrink one: use at least status.volumes.voterSize
            (the default is 1Gi), or set storage.updatePolicy to Replace'
          rule: 'self.spec.storage.?updatePolicy.orValue(''InPlace'') == ''Replace''
            || oldSelf.spec.storage.?updatePolicy.orValue(''InPlace'') == ''Replace''
            || (has(self.spec.quorum.storage) && !isQuantity(string(self.spec.quorum.storage.size)))
            || (has(oldSelf.spec.quorum.storage) && !isQuantity(string(oldSelf.spec.quorum.storage.size)))
            || !(has(self.spec.quorum.storage) ? quantity(string(self.spec.quorum.storage.size))
            : quantity(''1Gi'')).isLessThan((has(oldSelf.spec.quorum.storage) ? quantity(string(oldSelf.spec.quorum.storage.size))
            : quantity(''1Gi''))) || (oldSelf.?status.volumes.hasValue() && (!has(oldSelf.status.volumes.voterSize)
            || !(has(self.spec.quorum.storage) ? quantity(string(self.spec.quorum.storage.size))
            : quantity(''1Gi'')).isLessThan(quantity(oldSelf.status.volumes.voterSize))))'
        - fieldPath: .spec.storage.storageClassName
          message: 'storage.storageClassName cannot change in place once a broker
            has a volume: restore it, or set storage.updatePolicy to Replace to have
            the operator replace the volumes'
          rule: self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            (has(self.spec.storage.storageClassName) == has(oldSelf.spec.storage.storageClassName)
            && (!has(self.spec.storage.storageClassName) || self.spec.storage.storageClassName
            == oldSelf.spec.storage.storageClassName)) || (oldSelf.?status.volumes.hasValue()
            && !has(oldSelf.status.volumes.brokerSize))
        - fieldPath: .spec.quorum.storage.storageClassName
          message: 'quorum.storage.storageClassName cannot change in place once a
            voter has a volume: restore it, or set storage.updatePolicy to Replace
            to have the operator replace the volumes'
          rule: self.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            oldSelf.spec.storage.?updatePolicy.orValue('InPlace') == 'Replace' ||
            self.spec.quorum.?storage.storageClassName == oldSelf.spec.quorum.?storage.storageClassName
            || (oldSelf.?status.volumes.hasValue() && !has(oldSelf.status.volumes.voterSize))
        - fieldPath: .spec.tieredStorage
          message: 'tieredStorage cannot be removed, and its provider, account, bucket
            and prefix cannot change, because the cluster may have records only there:
            use the values in status.bucket, or restore into a new ReplicaSet'
          rule: '!oldSelf.?status.bucket.hasValue() || (has(self.spec.tieredStorage)
            ? (self.spec.tieredStorage.provider == oldSelf.status.bucket.provider
            && self.spec.tieredStorage.bucket == oldSelf.status.bucket.bucket && self.spec.tieredStorage.prefix
            == oldSelf.status.bucket.prefix && (!has(self.spec.tieredStorage.account)
            || (has(oldSelf.status.bucket.account) && self.spec.tieredStorage.account
            == oldSelf.status.bucket.account))) || (has(oldSelf.spec.tieredStorage)
            && self.spec.tieredStorage.provider == oldSelf.spec.tieredStorage.provider
            && self.spec.tieredStorage.bucket == oldSelf.spec.tieredStorage.bucket
            && self.spec.tieredStorage.prefix == oldSelf.spec.tieredStorage.prefix
            && (!has(self.spec.tieredStorage.account) || (has(oldSelf.spec.tieredStorage.account)
            && self.spec.tieredStorage.account == oldSelf.spec.tieredStorage.account)))
            : !has(oldSelf.spec.tieredStorage))'
        - fieldPath: .spec.tieredStorage.restore
          message: 'tieredStorage.restore can be set only when the ReplicaSet is created:
            restore into a new ReplicaSet'
          rule: '!self.spec.?tieredStorage.restore.hasValue() || oldSelf.spec.?tieredStorage.restore.hasValue()
            || oldSelf.?status.restore.hasValue()'
        - fieldPath: .spec.tieredStorage.restore.at
          message: 'restore.at is immutable once the metadata is imported: restore
            another time into a new ReplicaSet'
          rule: '!oldSelf.?status.restore.backupTime.hasValue() || !self.spec.?tieredStorage.restore.hasValue()
            || !oldSelf.spec.?tieredStorage.restore.hasValue() || (has(self.spec.tieredStorage.restore.at)
            ? (has(oldSelf.spec.tieredStorage.restore.at) && self.spec.tieredStorage.restore.at
            == oldSelf.spec.tieredStorage.restore.at) || (has(oldSelf.status.restore.restorePoint)
            && self.spec.tieredStorage.restore.at == oldSelf.status.restore.restorePoint)
            : !has(oldSelf.spec.tieredStorage.restore.at) || !has(oldSelf.status.restore.restorePoint))'
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
