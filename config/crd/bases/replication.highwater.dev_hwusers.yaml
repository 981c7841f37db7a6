---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: hwusers.replication.highwater.dev
spec:
  group: replication.highwater.dev
  names:
    categories:
    - highwater
    kind: User
    listKind: UserList
    plural: hwusers
    shortNames:
    - hwu
    singular: hwuser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.replicaSetRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.authentication.type
      name: Type
      type: string
    - jsonPath: .status.principal
      name: Principal
      type: string
    - jsonPath: .status.secretName
      name: Secret
      type: string
    - jsonPath: .status.oldPassword.validUntil
      name: Old password until
      type: string
    - jsonPath: .status.listener
      name: Listener
      priority: 1
      type: string
    - jsonPath: .status.certificateNotAfter
      name: Expires
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Accepted")].reason
      name: Accepted
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: User is a Kafka principal of a ReplicaSet, with its credentials,
          ACLs and quotas. Deleting it ends its access.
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
            description: spec is the desired state of the User.
            properties:
              acls:
                description: |-
                  acls is the complete list of the principal's ACLs; the operator removes any others. A principal without any may
                  do nothing. If the field is omitted, its denials stay in force until it is set to [].
                items:
                  description: ACLRule allows or denies operations on resources. It
                    becomes one Kafka ACL for each operation.
                  properties:
                    host:
                      description: |-
                        host restricts the rule to clients with this IP address, as the broker sees it. A CIDR range requires the
                        ReplicaSet's authorization.hostRanges. Defaults to *, which is any address.
                      maxLength: 45
                      type: string
                      x-kubernetes-validations:
                      - message: 'host must be *, an IP address or a CIDR range: ACLs
                          do not match DNS names'
                        rule: self == '*' || isIP(self) || isCIDR(self)
                    operations:
                      description: |-
                        operations lists the operations. A producer needs Write on its topics. A consumer needs Read on its topics and on
                        its group.
                      items:
                        description: ACLOperation is an operation on a Kafka resource.
                        enum:
                        - All
                        - Read
                        - Write
                        - Create
                        - Delete
                        - Alter
                        - Describe
                        - ClusterAction
                        - DescribeConfigs
                        - AlterConfigs
                        - IdempotentWrite
                        maxLength: 15
                        type: string
                      maxItems: 11
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    permission:
                      description: permission is Allow or Deny. Deny takes precedence.
                        Defaults to Allow.
                      enum:
                      - Allow
                      - Deny
                      type: string
                    resource:
                      description: resource selects the resources.
                      properties:
                        name:
                          description: name is the name or prefix of the resources,
                            or * for all. The type Cluster has no name.
                          maxLength: 255
                          minLength: 1
                          pattern: ^[^\x00-\x1f\x7f]+$
                          type: string
                        patternType:
                          description: patternType is Literal or Prefixed. Defaults
                            to Literal.
                          enum:
                          - Literal
                          - Prefixed
                          type: string
                        type:
                          description: type is Topic, Group, Cluster or TransactionalID.
                          enum:
                          - Topic
                          - Group
                          - Cluster
                          - TransactionalID
                          maxLength: 15
                          type: string
                      required:
                      - type
                      type: object
                      x-kubernetes-validations:
                      - message: set name, except for the type Cluster, which takes
                          neither name nor patternType
                        rule: 'self.type == ''Cluster'' ? !has(self.name) && !has(self.patternType)
                          : has(self.name)'
                      - message: '* is a wildcard only as the whole name of a Literal
                          pattern; for a prefix, remove the * and set patternType
                          to Prefixed'
                        rule: '!has(self.name) || !self.name.endsWith(''*'') || (self.name
                          == ''*'' && !(has(self.patternType) && self.patternType
                          == ''Prefixed''))'
                      - message: a topic name consists of letters, digits and . _
                          -
                        rule: self.type != 'Topic' || !has(self.name) || self.name.matches('^([a-zA-Z0-9._-]+|.*[*])$')
                  required:
                  - operations
                  - resource
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .operations
                    message: ClusterAction and IdempotentWrite apply only to the resource
                      type Cluster
                    rule: self.resource.type != 'Topic' || self.operations.all(o,
                      o != 'ClusterAction' && o != 'IdempotentWrite')
                  - fieldPath: .operations
                    message: the operations on a Group are All, Read, Delete, Describe,
                      DescribeConfigs and AlterConfigs
                    rule: self.resource.type != 'Group' || self.operations.all(o,
                      o in ['All', 'Read', 'Delete', 'Describe', 'DescribeConfigs',
                      'AlterConfigs'])
                  - fieldPath: .operations
                    message: Read, Write and Delete do not apply to the Cluster; for
                      all topics, use the resource type Topic with the name *
                    rule: self.resource.type != 'Cluster' || self.operations.all(o,
                      !(o in ['Read', 'Write', 'Delete']))
                  - fieldPath: .operations
                    message: the operations on a TransactionalID are All, Write and
                      Describe
                    rule: self.resource.type != 'TransactionalID' || self.operations.all(o,
                      o in ['All', 'Write', 'Describe'])
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              authentication:
                default:
                  type: Password
                description: authentication selects the credentials. Defaults to a
                  generated password.
                properties:
                  passwordSecretRef:
                    description: |-
                      passwordSecretRef references the password. The Secret must be in the same namespace and have the label
                      replication.highwater.dev/password-source=true. Without it, the operator generates a password.
                    properties:
                      key:
                        description: key that holds the password. Defaults to password.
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
                  rotation:
                    description: rotation replaces the password without an outage.
                      Without it, a new password revokes the old one immediately.
                    properties:
                      overlap:
                        description: |-
                          overlap is how long the old password stays valid after requestedAt or the Secret in passwordSecretRef has changed, up
                          to 30d. A change also applies to the overlap in progress, so 0s revokes the old password. So do the next rotation
                          and, for a generated password, deleting the User's Secret. If rotation is removed, the overlap in progress runs out.
                        maxLength: 32
                        minLength: 2
                        type: string
                        x-kubernetes-validations:
                        - message: 'overlap must be between 0s and 30d: write a duration
                            like 90m, 7d or 1d12h (whole numbers with the units s,
                            m, h and d)'
                          rule: 'self.matches(''^([0-9]{1,2}d)?([0-9]{1,7}(s|m|h))*$'')
                            && duration(self.replace(''d'', ''h'')).getSeconds() +
                            (self.contains(''d'') ? int(self.split(''d'')[0]) : 0)
                            * 23 * 3600 <= 30 * 86400'
                      requestedAt:
                        description: |-
                          requestedAt makes the operator generate a password whenever it increases: set it to the current time. With
                          passwordSecretRef, change that Secret instead.
                        format: date-time
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                        type: string
                    required:
                    - overlap
                    type: object
                  serviceAccountRef:
                    description: serviceAccountRef references the ServiceAccount whose
                      tokens are accepted. Immutable.
                    properties:
                      name:
                        description: name of the ServiceAccount.
                        maxLength: 253
                        minLength: 1
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                        type: string
                      namespace:
                        description: namespace of the ServiceAccount. Defaults to
                          that of the User.
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        type: string
                    required:
                    - name
                    type: object
                    x-kubernetes-validations:
                    - message: 'serviceAccountRef is immutable: create another User,
                        move the clients to it and delete this one'
                      rule: self == oldSelf
                  type:
                    default: Password
                    description: |-
                      type is Password (SCRAM-SHA-512, SCRAM-SHA-256 and PLAIN), Certificate (issued by the operator), ServiceAccount
                      (OAUTHBEARER with a Kubernetes token), or External to manage only ACLs and quotas. Immutable.
                    enum:
                    - Password
                    - Certificate
                    - ServiceAccount
                    - External
                    type: string
                    x-kubernetes-validations:
                    - message: 'type is immutable: create another User, move the clients
                        to it and delete this one'
                      rule: self == oldSelf
                type: object
                x-kubernetes-validations:
                - message: passwordSecretRef requires the type Password
                  rule: '!has(self.passwordSecretRef) || self.type == ''Password'''
                - message: rotation requires the type Password
                  rule: '!has(self.rotation) || self.type == ''Password'''
                - message: 'the operator generates no password for a User with passwordSecretRef:
                    remove rotation.requestedAt, and change that Secret to rotate'
                  rule: '!has(self.rotation) || !has(self.rotation.requestedAt) ||
                    !has(self.passwordSecretRef)'
                - message: set serviceAccountRef and the type ServiceAccount together
                  rule: has(self.serviceAccountRef) == (self.type == 'ServiceAccount')
              groups:
                description: |-
                  groups sets the configs of consumer groups and queues, before a new User can log in. It allows nothing: acls does.
                  Users that list the same group must agree. Deleting the User keeps the configs.
                items:
                  description: UserGroup configures a consumer group or a queue (a
                    share group). It need not exist yet.
                  properties:
                    config:
                      additionalProperties:
                        description: |-
                          ConfigValue is the value of a topic config in Kafka's text form. A manifest may also give it as a number, a boolean
                          or a list of strings.
                        x-kubernetes-preserve-unknown-fields: true
                      description: |-
                        config holds all of the group's Kafka configs, such as share.record.lock.duration.ms, share.delivery.count.limit,
                        share.auto.offset.reset, errors.deadletterqueue.topic.name and consumer.session.timeout.ms. A dead-letter topic's name
                        starts with dlq., which for a tenant follows its prefix, and its Topic has the config errors.deadletterqueue.group.enable.
                        A config that is removed returns to its default, unless the queue would then drop or skip records, or deliver
                        aborted ones.
                      maxProperties: 32
                      type: object
                    name:
                      description: name is the group's id. A tenant's starts with
                        its prefix.
                      maxLength: 255
                      minLength: 1
                      pattern: ^[^\x00-\x1f\x7f]+$
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              quotas:
                description: quotas limits all of the principal's clients together.
                properties:
                  consumerByteRate:
                    description: |-
                      consumerByteRate is the maximum of bytes per second that the principal fetches from each broker
                      (consumer_byte_rate).
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'consumerByteRate must be between 1Ki and 1Ti: write
                        a size like 20Mi or 20M (no trailing B; m means thousandths
                        of a byte)'
                      rule: (type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                        && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                        && !quantity(string(self)).isGreaterThan(quantity('1Ti'))
                  controllerMutationRate:
                    description: |-
                      controllerMutationRate is the maximum of partitions per second that the principal creates or deletes in the cluster
                      (controller_mutation_rate). Write a fraction in quotes, such as "0.5".
                    maxLength: 16
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'controllerMutationRate must be between 0.001 and 100000:
                        write a whole number, or a fraction in quotes with at most
                        3 decimal places'
                      rule: (type(self) == int || self.matches('^[0-9]{1,9}([.][0-9]{1,3}|m|k)?$'))
                        && quantity(string(self)).isGreaterThan(quantity('0')) &&
                        !quantity(string(self)).isGreaterThan(quantity('100k'))
                  producerByteRate:
                    description: |-
                      producerByteRate is the maximum of bytes per second that the principal produces to each broker
                      (producer_byte_rate).
                    maxLength: 32
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'producerByteRate must be between 1Ki and 1Ti: write
                        a size like 20Mi or 20M (no trailing B; m means thousandths
                        of a byte)'
                      rule: (type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$'))
                        && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki'))
                        && !quantity(string(self)).isGreaterThan(quantity('1Ti'))
                  requestPercentage:
                    description: |-
                      requestPercentage is the CPU time that the principal's requests may use on each broker, in percent of one core
                      (request_percentage).
                    format: int32
                    maximum: 100000
                    minimum: 1
                    type: integer
                type: object
              replicaSetRef:
                description: |-
                  replicaSetRef references the ReplicaSet that the User connects to. Immutable, except while that ReplicaSet is not
                  found: a namespace can then be added, and a User without a Secret can change it freely.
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
              secret:
                description: secret configures the Secret with the credentials and
                  the client configuration.
                properties:
                  annotations:
                    additionalProperties:
                      description: AnnotationText is the value of an annotation.
                      maxLength: 4096
                      type: string
                    description: annotations to add to the Secret, for example for
                      a tool that copies it to other namespaces.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: annotations replication.highwater.dev/* are reserved,
                        and keys are limited to 317 characters
                      rule: self.all(k, size(k) <= 317 && !k.startsWith('replication.highwater.dev/'))
                  labels:
                    additionalProperties:
                      description: LabelText is a value.
                      maxLength: 63
                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                      type: string
                    description: labels to add to the Secret.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: labels app.kubernetes.io/managed-by and replication.highwater.dev/*
                        are reserved, and keys are limited to 317 characters
                      rule: self.all(k, size(k) <= 317 && k != 'app.kubernetes.io/managed-by'
                        && !k.startsWith('replication.highwater.dev/'))
                  listener:
                    description: |-
                      listener is the name of the ReplicaSet's listener that the Secret describes. Defaults to the first one that accepts
                      the User's credentials. The credentials are valid on every such listener.
                    maxLength: 11
                    pattern: ^[a-z]([a-z0-9]*)$
                    type: string
                  name:
                    description: |-
                      name of the Secret. Defaults to the name of the User object. A change moves the credentials to the new Secret and
                      deletes the old one.
                    maxLength: 253
                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                    type: string
                  tokenPath:
                    description: |-
                      tokenPath is the file in which client.properties expects the ServiceAccount token. Defaults to
                      /var/run/secrets/highwater/token.
                    maxLength: 256
                    pattern: ^(/[-._a-zA-Z0-9]+)+$
                    type: string
                type: object
              username:
                description: |-
                  username is the name in Kafka. Defaults to the name of the User object. Set it for names that Kubernetes does not
                  allow, such as those with capitals or underscores. For the type External, it is a SCRAM user name, a
                  certificate's subject in RFC 2253 form, the name from an OIDC token, or Group:NAME for all clients whose tokens have a
                  group. Immutable.
                maxLength: 500
                minLength: 1
                pattern: ^[^\x00-\x20\x7f]([^\x00-\x1f\x7f]*[^\x00-\x20\x7f])?$
                type: string
                x-kubernetes-validations:
                - message: username must not be ANONYMOUS or *, which stand for many
                    clients; set their ACLs with kafka-acls
                  rule: self != 'ANONYMOUS' && self != '*'
                - message: 'username must not name a ServiceAccount: use the authentication
                    type ServiceAccount'
                  rule: '!self.startsWith(''system:serviceaccount:'')'
                - message: 'username must not start with a principal type such as
                    User: remove the prefix'
                  rule: '!self.matches(''^(User|Node|Operator|Viewer):'')'
                - message: username must name 1 group, such as Group:sso/analysts
                  rule: self != 'Group:' && self != 'Group:*'
            required:
            - replicaSetRef
            type: object
            x-kubernetes-validations:
            - message: 'username is immutable: create another User, move the clients
                to it and delete this one'
              rule: has(self.username) == has(oldSelf.username) && (!has(self.username)
                || self.username == oldSelf.username)
            - fieldPath: .username
              message: 'the ServiceAccount determines the principal: remove username'
              rule: '!has(self.username) || self.authentication.type != ''ServiceAccount'''
            - fieldPath: .username
              message: username must consist of letters, digits and _ . @ / -, and
                start with a letter, a digit or _; for a group or the subject of a
                certificate from another CA, use the authentication type External
              rule: '!has(self.username) || self.authentication.type == ''External''
                || self.username.matches(''^[a-zA-Z0-9_][a-zA-Z0-9_.@/-]*$'')'
            - fieldPath: .username
              message: a SCRAM user name has at most 255 characters
              rule: '!has(self.username) || self.authentication.type != ''Password''
                || size(self.username) <= 255'
            - fieldPath: .secret
              message: 'a User of type External has no Secret: remove secret'
              rule: '!has(self.secret) || self.authentication.type != ''External'''
            - fieldPath: .secret.tokenPath
              message: tokenPath requires the authentication type ServiceAccount
              rule: '!has(self.secret) || !has(self.secret.tokenPath) || self.authentication.type
                == ''ServiceAccount'''
            - fieldPath: .quotas
              message: 'quotas apply to a user, not to its groups: remove quotas'
              rule: '!has(self.username) || !self.username.startsWith(''Group:'')
                || !has(self.quotas)'
            - fieldPath: .acls
              message: 'a group cannot be denied anything, because a client can request
                a token without its groups: remove the Deny'
              rule: '!has(self.username) || !self.username.startsWith(''Group:'')
                || !has(self.acls) || self.acls.all(r, !has(r.permission) || r.permission
                != ''Deny'')'
          status:
            default:
              observedGeneration: 0
            description: status is the observed state of the User.
            properties:
              accessDigest:
                description: |-
                  accessDigest identifies the credentials and ACLs that the operator last applied, and reveals nothing of them. Brokers
                  that start on volumes or a backup with other ones admit the principal only after the operator has replaced those.
                maxLength: 64
                type: string
              certificateNotAfter:
                description: certificateNotAfter is the time at which the certificate
                  in the Secret expires. The operator renews it earlier.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              conditions:
                description: conditions has the types Accepted, Ready, Reconciling
                  and Stalled.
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
              groups:
                description: |-
                  groups lists the groups whose configs this User manages. One that is removed from the spec stays here until its configs
                  have returned to their defaults.
                items:
                  maxLength: 255
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              listener:
                description: listener is the name of the listener that the Secret
                  describes.
                maxLength: 63
                type: string
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              observedRotation:
                description: observedRotation is the time of the last kubectl highwater
                  rotate that the operator has applied.
                format: date-time
                pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                type: string
              oldPassword:
                description: oldPassword is set while the brokers also accept the
                  password that a rotation has replaced.
                properties:
                  clients:
                    description: clients has the first 10 clients of those connections.
                      kubectl highwater clients --old-password lists all.
                    items:
                      description: OldPasswordClient is a client that uses a replaced
                        password.
                      properties:
                        host:
                          description: host is its IP address.
                          maxLength: 64
                          type: string
                        id:
                          description: id is the start of its client.id.
                          maxLength: 100
                          type: string
                      required:
                      - host
                      type: object
                    maxItems: 10
                    type: array
                    x-kubernetes-list-type: atomic
                  connections:
                    description: connections is the number of open connections that
                      have logged in with it.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  lastLoginAt:
                    description: |-
                      lastLoginAt is the last login with it since it was replaced. It reveals jobs that connect only briefly. A broker
                      forgets its logins when it restarts.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  replacedAt:
                    description: replacedAt is the time of the rotation.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                  unreportedBrokers:
                    description: unreportedBrokers are the active brokers that have
                      not reported its use yet. Their clients are missing above.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    maxItems: 1000
                    type: array
                    x-kubernetes-list-type: atomic
                  validUntil:
                    description: validUntil is when the brokers reject the password
                      and close its connections, even if the operator is down.
                    format: date-time
                    pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$
                    type: string
                required:
                - connections
                - replacedAt
                - validUntil
                type: object
              principal:
                description: principal is the name that ACLs, superUsers and the brokers'
                  logs use, such as User:CN=orders.
                maxLength: 512
                type: string
              relayImage:
                description: |-
                  relayImage is set for a tenant's User. The kubectl plugin runs it in this namespace to reach an internal listener
                  from outside Kubernetes.
                maxLength: 1024
                type: string
              secretName:
                description: secretName is the name of the Secret, once the operator
                  has written it.
                maxLength: 253
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'a certificate''s common name has at most 64 characters: set a
            shorter spec.username'
          rule: 'self.spec.authentication.type != ''Certificate'' || size(has(self.spec.username)
            ? self.spec.username : self.metadata.name) <= 64'
        - fieldPath: .spec.replicaSetRef.name
          message: 'replicaSetRef.name is immutable: create another User, move the
            clients to it and delete this one'
          rule: self.spec.replicaSetRef.name == oldSelf.spec.replicaSetRef.name ||
            (oldSelf.?status.conditions.hasValue() && !has(oldSelf.status.secretName)
            && oldSelf.status.conditions.exists(c, c.type == 'Accepted' && c.reason
            == 'ReplicaSetNotFound'))
        - fieldPath: .spec.replicaSetRef.namespace
          message: 'replicaSetRef.namespace is immutable: create another User, move
            the clients to it and delete this one'
          rule: '(has(self.spec.replicaSetRef.__namespace__) ? has(oldSelf.spec.replicaSetRef.__namespace__)
            && self.spec.replicaSetRef.__namespace__ == oldSelf.spec.replicaSetRef.__namespace__
            : !has(oldSelf.spec.replicaSetRef.__namespace__)) || (oldSelf.?status.conditions.hasValue()
            && !(has(oldSelf.status.secretName) && has(oldSelf.spec.replicaSetRef.__namespace__))
            && oldSelf.status.conditions.exists(c, c.type == ''Accepted'' && c.reason
            == ''ReplicaSetNotFound''))'
    served: true
    storage: true
    subresources:
      status: {}
