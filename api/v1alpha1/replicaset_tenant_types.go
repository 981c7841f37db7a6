package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
)

// MaxTenantACLs is the maximum number of ACLs of a tenant's User. Each operation of a rule counts.
const MaxTenantACLs = 256

// MaxTenantStatuses is the maximum length of status.tenants.
const MaxTenantStatuses = 512

// Tenant grants another namespace the right to create Topics and Users for the ReplicaSet.
type Tenant struct {
	// namespace is the tenant's namespace. The operator must watch it.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace"`

	// namespaceUID confirms a recreated namespace by its metadata.uid.
	// Defaults to the last one that had the grant, or else the first.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=64
	NamespaceUID string `json:"namespaceUID,omitempty"`

	// prefix starts the name of each of the tenant's topics, groups, transactional ids and users. It starts with a
	// letter or digit and ends with . _ or -, such as "shop.". It must not start with another tenant's prefix; . and _
	// count as equal in that comparison. The tenant controls everything that has the prefix, including what exists
	// already.
	// +required
	// +kubebuilder:validation:MaxLength=48
	// +kubebuilder:validation:XValidation:rule="self.matches('^[a-zA-Z0-9][a-zA-Z0-9._-]*[._-]$')",message="must start with a letter or digit, continue with those or . _ -, and end with one of . _ -"
	Prefix string `json:"prefix"`

	// topics allows Topics, within limits. Without it, the tenant's Topics are rejected.
	// +optional
	Topics *TenantTopics `json:"topics,omitempty"`

	// users allows Users, within limits. It requires authorization in the mode Enforce. Without it, the tenant's Users
	// have no access.
	// +optional
	Users *TenantUsers `json:"users,omitempty"`
}

// TenantStatus identifies the namespace of a tenant.
type TenantStatus struct {
	// namespace is the name in spec.tenants.
	// +required
	// +kubebuilder:validation:MaxLength=63
	Namespace string `json:"namespace"`

	// uid is that of the last namespace with this name.
	// +required
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	UID types.UID `json:"uid"`

	// grantedUID is that of the last one with the grant.
	// If it differs, the grant is suspended.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	GrantedUID types.UID `json:"grantedUID,omitempty"`

	// prefix is the first that grantedUID had.
	// +optional
	// +kubebuilder:validation:MaxLength=48
	Prefix string `json:"prefix,omitempty"`

	// readerUID is the namespaceUID that a Topic's readers need.
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	ReaderUID types.UID `json:"readerUID,omitempty"`
}

// TenantTopics limits a tenant's topics. Lowering a limit changes no topic.
type TenantTopics struct {
	// maxPartitions limits the total number of partitions of all Kafka topics that have the prefix, including those
	// without a Topic object.
	// +required
	// +kubebuilder:validation:Minimum=0
	MaxPartitions int32 `json:"maxPartitions"`

	// maxReplicationFactor limits the replicationFactor of each Topic. Defaults to no limit.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	MaxReplicationFactor *int32 `json:"maxReplicationFactor,omitempty"`

	// maxRetentionSize limits each partition, including its records in the bucket. Each Topic needs a retention.size of
	// at most this, and a segment.bytes that is no larger. A compacted topic, or one that a client creates or a Topic restores without a
	// size, keeps its records and rejects writes at this limit. Defaults to no limit.
	// +optional
	MaxRetentionSize ByteSize `json:"maxRetentionSize,omitempty"`
}

// TenantUsers limits a tenant's Users.
type TenantUsers struct {
	// maxUsers limits the number of Users that have access. Lowering it ends no User's access.
	// +required
	// +kubebuilder:validation:Minimum=0
	MaxUsers int32 `json:"maxUsers"`

	// producerByteRate is the default and the maximum of each User's quotas.producerByteRate. Without it, a User cannot
	// set that quota, and the cluster's default quota applies.
	// +optional
	ProducerByteRate ByteSize `json:"producerByteRate,omitempty"`

	// consumerByteRate is the same for quotas.consumerByteRate.
	// +optional
	ConsumerByteRate ByteSize `json:"consumerByteRate,omitempty"`

	// requestPercentage is the same for quotas.requestPercentage.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	RequestPercentage *int32 `json:"requestPercentage,omitempty"`

	// controllerMutationRate is the same for quotas.controllerMutationRate, as a whole number.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	ControllerMutationRate *int32 `json:"controllerMutationRate,omitempty"`

	// topicAdmin lets ACLs allow Create, Alter, AlterConfigs and All on the tenant's topics, as Kafka Streams requires.
	// The nodes enforce the limits in topics on such a client.
	// +optional
	TopicAdmin bool `json:"topicAdmin,omitempty"`
}

// ByteSize is a whole number of up to 6 digits with a unit, such as 500Mi or 10G.
// +kubebuilder:validation:MaxLength=8
// +kubebuilder:validation:Pattern=`^[1-9][0-9]{0,5}(Ki|Mi|Gi|Ti|M|G|T)$`
type ByteSize string

// Bytes returns the size in bytes, or 0 if it is unset or malformed.
func (s ByteSize) Bytes() int64 {
	size, _ := resource.ParseQuantity(string(s))
	return size.Value()
}
