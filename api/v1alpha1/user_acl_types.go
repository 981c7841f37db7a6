package v1alpha1

// ACLResourceType is a kind of Kafka resource.
// +kubebuilder:validation:Enum=Topic;Group;Cluster;TransactionalID
// +kubebuilder:validation:MaxLength=15
type ACLResourceType string

// The resource types, with the meanings that they have in Kafka.
const (
	ResourceTopic           ACLResourceType = "Topic"
	ResourceGroup           ACLResourceType = "Group"
	ResourceCluster         ACLResourceType = "Cluster"
	ResourceTransactionalID ACLResourceType = "TransactionalID"
)

// ACLPatternType selects how a name matches resources.
// +kubebuilder:validation:Enum=Literal;Prefixed
type ACLPatternType string

const (
	// PatternLiteral matches the resource with the name, or all resources if the name is *.
	PatternLiteral ACLPatternType = "Literal"
	// PatternPrefixed matches the resources whose names start with the name.
	PatternPrefixed ACLPatternType = "Prefixed"
)

// ACLOperation is an operation on a Kafka resource.
// +kubebuilder:validation:Enum=All;Read;Write;Create;Delete;Alter;Describe;ClusterAction;DescribeConfigs;AlterConfigs;IdempotentWrite
// +kubebuilder:validation:MaxLength=15
type ACLOperation string

// The operations, with the meanings that they have in Kafka.
const (
	OperationAll             ACLOperation = "All"
	OperationRead            ACLOperation = "Read"
	OperationWrite           ACLOperation = "Write"
	OperationCreate          ACLOperation = "Create"
	OperationDelete          ACLOperation = "Delete"
	OperationAlter           ACLOperation = "Alter"
	OperationDescribe        ACLOperation = "Describe"
	OperationClusterAction   ACLOperation = "ClusterAction"
	OperationDescribeConfigs ACLOperation = "DescribeConfigs"
	OperationAlterConfigs    ACLOperation = "AlterConfigs"
	OperationIdempotentWrite ACLOperation = "IdempotentWrite"
)

// ACLPermission selects whether a rule allows or denies.
// +kubebuilder:validation:Enum=Allow;Deny
type ACLPermission string

const (
	// PermissionAllow allows the operations, unless another ACL denies them.
	PermissionAllow ACLPermission = "Allow"
	// PermissionDeny denies the operations.
	PermissionDeny ACLPermission = "Deny"
)

// ACLRule allows or denies operations on resources. It becomes one Kafka ACL for each operation.
//
// +kubebuilder:validation:XValidation:rule="self.resource.type != 'Topic' || self.operations.all(o, o != 'ClusterAction' && o != 'IdempotentWrite')",fieldPath=".operations",message="ClusterAction and IdempotentWrite apply only to the resource type Cluster"
// +kubebuilder:validation:XValidation:rule="self.resource.type != 'Group' || self.operations.all(o, o in ['All', 'Read', 'Delete', 'Describe', 'DescribeConfigs', 'AlterConfigs'])",fieldPath=".operations",message="the operations on a Group are All, Read, Delete, Describe, DescribeConfigs and AlterConfigs"
// +kubebuilder:validation:XValidation:rule="self.resource.type != 'Cluster' || self.operations.all(o, !(o in ['Read', 'Write', 'Delete']))",fieldPath=".operations",message="Read, Write and Delete do not apply to the Cluster; for all topics, use the resource type Topic with the name *"
// +kubebuilder:validation:XValidation:rule="self.resource.type != 'TransactionalID' || self.operations.all(o, o in ['All', 'Write', 'Describe'])",fieldPath=".operations",message="the operations on a TransactionalID are All, Write and Describe"
type ACLRule struct {
	// resource selects the resources.
	// +required
	Resource ACLResource `json:"resource"`

	// operations lists the operations. A producer needs Write on its topics. A consumer needs Read on its topics and on
	// its group.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=11
	Operations []ACLOperation `json:"operations"`

	// permission is Allow or Deny. Deny takes precedence. Defaults to Allow.
	// +optional
	Permission ACLPermission `json:"permission,omitempty"`

	// host restricts the rule to clients with this IP address, as the broker sees it. A CIDR range requires the
	// ReplicaSet's authorization.hostRanges. Defaults to *, which is any address.
	// +optional
	// +kubebuilder:validation:MaxLength=45
	// +kubebuilder:validation:XValidation:rule="self == '*' || isIP(self) || isCIDR(self)",message="host must be *, an IP address or a CIDR range: ACLs do not match DNS names"
	Host string `json:"host,omitempty"`
}

// ACLResource selects Kafka resources.
//
// +kubebuilder:validation:XValidation:rule="self.type == 'Cluster' ? !has(self.name) && !has(self.patternType) : has(self.name)",message="set name, except for the type Cluster, which takes neither name nor patternType"
// +kubebuilder:validation:XValidation:rule="!has(self.name) || !self.name.endsWith('*') || (self.name == '*' && !(has(self.patternType) && self.patternType == 'Prefixed'))",message="* is a wildcard only as the whole name of a Literal pattern; for a prefix, remove the * and set patternType to Prefixed"
// +kubebuilder:validation:XValidation:rule="self.type != 'Topic' || !has(self.name) || self.name.matches('^([a-zA-Z0-9._-]+|.*[*])$')",message="a topic name consists of letters, digits and . _ -"
type ACLResource struct {
	// type is Topic, Group, Cluster or TransactionalID.
	// +required
	Type ACLResourceType `json:"type"`

	// name is the name or prefix of the resources, or * for all. The type Cluster has no name.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=255
	// +kubebuilder:validation:Pattern=`^[^\x00-\x1f\x7f]+$`
	Name string `json:"name,omitempty"`

	// patternType is Literal or Prefixed. Defaults to Literal.
	// +optional
	PatternType ACLPatternType `json:"patternType,omitempty"`
}
