package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ReplicaSetSpec is the desired state of a cluster.
//
// +kubebuilder:validation:XValidation:rule="self.quorum.mode != 'Combined' || self.quorum.voters <= self.replicas",message="replicas must be at least quorum.voters when quorum.mode is Combined"
// +kubebuilder:validation:XValidation:rule="!has(self.removedBrokers) || self.replicas + size(self.removedBrokers) <= 1000",message="broker IDs end at 999: lower replicas, or drop IDs from removedBrokers"
// +kubebuilder:validation:XValidation:rule="self.?defaults.?replicationFactor.orValue(self.replicas) <= self.replicas",message="defaults.replicationFactor must not exceed replicas"
// +kubebuilder:validation:XValidation:rule="self.?clientAccess.orValue('Authenticated') == 'Open' || !has(self.listeners) || self.listeners.all(l, l.tls && !(has(l.authentication) && 'None' in l.authentication))",message="a listener without tls or with the authentication None exposes records: secure it, or set clientAccess to Open"
// +kubebuilder:validation:XValidation:rule="self.?clientAccess.orValue('Authenticated') == 'Open' || self.?authorization.?mode.orValue('Enforce') == 'Enforce'",message="the authorization modes Audit and Disabled let every client do everything: remove mode, or set clientAccess to Open"
// +kubebuilder:validation:XValidation:rule="has(self.networkPolicy) || !has(self.listeners) || self.listeners.all(l, !has(l.networkPolicyPeers))",message="networkPolicyPeers of a listener require spec.networkPolicy: add networkPolicy: {} to the spec"
// +kubebuilder:validation:XValidation:rule="!has(self.tenants) || (has(self.authorization) ? self.authorization.?mode.orValue('Enforce') == 'Enforce' : self.?clientAccess.orValue('Authenticated') != 'Open') || self.tenants.all(t, !has(t.users))",message="tenants with users require authorization in the mode Enforce, because only ACLs confine a User to its prefix: add authorization: {}, or remove users from the tenants"
type ReplicaSetSpec struct {
	// replicas is the number of brokers. After a decrease, the operator empties and removes those with the highest IDs.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	Replicas int32 `json:"replicas"`

	// removedBrokers lists IDs that no broker may have. The operator empties and removes such a broker. Lower replicas
	// in the same edit, or one with the next free ID replaces it.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=999
	// +kubebuilder:validation:items:Minimum=0
	// +kubebuilder:validation:items:Maximum=999
	RemovedBrokers *[]int32 `json:"removedBrokers,omitempty"`

	// quorum configures the KRaft metadata quorum, which elects partition leaders and commits ISR changes.
	// +required
	Quorum QuorumSpec `json:"quorum"`

	// image is the container image of the nodes. A change starts a rolling update. If it is unset, a pod gets the
	// operator's --node-image when it is created.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	// +kubebuilder:validation:Pattern=`^\S+$`
	Image string `json:"image,omitempty"`

	// formatVersion selects the stored formats: 5 keeps a rollback to 0.5.0 possible, and 6 finalizes the upgrade as soon
	// as every node runs 0.6.0. If it is unset, the operator finalizes 24 hours after that, and a new cluster immediately.
	// A finalized upgrade cannot be reverted. 4 is like 5, and also lets Apache Kafka brokers join.
	// +optional
	// +kubebuilder:validation:Minimum=4
	// +kubebuilder:validation:Maximum=1000
	FormatVersion int32 `json:"formatVersion,omitempty"`

	// storage configures the volume of each broker.
	// +required
	Storage StorageSpec `json:"storage"`

	// tieredStorage gives the cluster a bucket for the older records of tiered topics, and for a backup. A change starts
	// a rolling update. Once status.bucket is set, the field cannot be removed and its location cannot change.
	// +optional
	TieredStorage *TieredStorageSpec `json:"tieredStorage,omitempty"`

	// defaults holds cluster-wide replication and topic creation settings. A topic can override minInSyncReplicas and
	// flush.
	// +optional
	Defaults *Defaults `json:"defaults,omitempty"`

	// config holds Kafka broker configs, such as log.retention.hours. A value is a string, number, boolean or list of
	// strings. A config that also has a field in defaults or transactions may be set in both places if the values agree.
	// Only replica.lag.time.max.ms needs a rolling update. A config that is removed returns to its default, unless that
	// would delete records or lower durability. The operator validates config, reports errors in the Progressing condition,
	// and then applies none of it.
	// +optional
	// +kubebuilder:validation:MaxProperties=128
	Config *map[string]ConfigValue `json:"config,omitempty"`

	// reassignment limits the rate and concurrency of partition reassignments.
	// +optional
	Reassignment *ReassignmentSpec `json:"reassignment,omitempty"`

	// transactions enables transactions in an upgraded cluster, and limits them.
	// +optional
	Transactions *TransactionsSpec `json:"transactions,omitempty"`

	// queues enables or disables share groups. If it is unset, a new cluster gets them and any other stays as it is.
	// +optional
	Queues *QueuesSpec `json:"queues,omitempty"`

	// resources sets the compute resources of each node's container. A change starts a rolling update.
	// +optional
	Resources *Resources `json:"resources,omitempty"`

	// pods customizes the pods. A change starts a rolling update.
	// +optional
	Pods *PodsSpec `json:"pods,omitempty"`

	// rack enables rack-aware replica placement and fetching from followers. A change starts a rolling update, except for
	// one of clientZones.
	// +optional
	Rack *RackSpec `json:"rack,omitempty"`

	// clientAccess is Authenticated to require TLS and a login on every listener and to enforce ACLs, or Open to apply
	// those only where listeners and authorization request them. A new cluster defaults to Authenticated, and gets the
	// User NAME-admin. A change can start a rolling update.
	// +optional
	ClientAccess ClientAccess `json:"clientAccess,omitempty"`

	// listeners lists the ports on which the brokers serve clients. Defaults to one named tls, on port 9096, with TLS and
	// ScramSHA512; with clientAccess Open, to one named internal, on port 9092, with neither. Adding or removing one
	// starts a rolling update.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:XValidation:rule="self.all(a, self.exists_one(b, a.port == b.port))",message="two listeners have the same port: give each its own"
	// +kubebuilder:validation:XValidation:rule="self.all(a, a.port < 9093 || a.port > 9095 || self.all(b, b.port != a.port + 200))",message="listeners on ports 9093 to 9095 use 9293 to 9295 on the pods: give the listener with that port another one"
	Listeners *[]Listener `json:"listeners,omitempty"`

	// tls configures the certificates for the mutual TLS that the nodes and the operator always use. By default the
	// operator generates the CAs.
	// +optional
	TLS *TLSSpec `json:"tls,omitempty"`

	// authorization configures ACLs. With clientAccess Open, they apply only if it is set. A change starts a rolling
	// update, except for one of hostRanges.
	// +optional
	Authorization *AuthorizationSpec `json:"authorization,omitempty"`

	// tenants lists the other namespaces that may have Topics and Users for this ReplicaSet. Removing a tenant ends the
	// access of its Users and deletes no records. A change restarts no node.
	// +optional
	// +listType=map
	// +listMapKey=namespace
	// +kubebuilder:validation:MaxItems=256
	Tenants *[]Tenant `json:"tenants,omitempty"`

	// networkPolicy makes the operator maintain a NetworkPolicy that restricts access to the nodes.
	// +optional
	NetworkPolicy *NetworkPolicySpec `json:"networkPolicy,omitempty"`

	// updateStrategy configures rolling updates.
	// +optional
	UpdateStrategy *UpdateStrategy `json:"updateStrategy,omitempty"`

	// restartedAt requests a rolling restart: set it to the current time, such as 2026-01-31T12:00:00Z. Each new value
	// restarts every node once. Removing the field restarts nothing.
	// +optional
	RestartedAt *metav1.Time `json:"restartedAt,omitempty"`

	// rebalance configures when the operator evens out replicas, leaders, bytes and traffic across the brokers. Without it, the
	// operator only reports an imbalance, in the Balanced condition.
	// +optional
	Rebalance *RebalanceSpec `json:"rebalance,omitempty"`

	// paused suspends rolling updates, scale-downs, rebalancing, voter changes and the restarts that release deleted
	// PVCs. The operator still recreates missing pods and updates the status.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// hibernate stops all pods and keeps their PVCs. Setting it to false starts the cluster again.
	// +optional
	Hibernate bool `json:"hibernate,omitempty"`

	// adopt selects the retained PVCs that a new ReplicaSet starts from. By default it adopts the PVCs left by a
	// ReplicaSet of the same name if they all belong to one cluster, and creates an empty cluster if there are none.
	// +optional
	Adopt *AdoptSpec `json:"adopt,omitempty"`
}

// AdoptSpec selects retained PVCs.
type AdoptSpec struct {
	// clusterId is the value of the annotation replication.highwater.dev/cluster-id on the PVCs to adopt. The operator
	// waits for such PVCs instead of creating an empty cluster. It cannot change the id of a cluster that has started.
	// +required
	// +kubebuilder:validation:MaxLength=22
	// +kubebuilder:validation:XValidation:rule="self.matches('^[A-Za-z0-9_-]{22}$')",message="adopt.clusterId must be a cluster id of 22 characters: copy it from the PVC annotation replication.highwater.dev/cluster-id"
	ClusterID string `json:"clusterId"`
}

// ReassignmentSpec limits the rate and concurrency of partition reassignments.
//
// +kubebuilder:validation:MinProperties=1
type ReassignmentSpec struct {
	// maxBytesPerSecond limits the total rate at which each broker fetches for replicas that reassignments add to it.
	// In-sync replicas are never throttled. Defaults to no limit. A change applies within about 15 s, without a
	// restart.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || ((type(self) == int || self.matches('^[+0-9.]+([kMGTPE]|[KMGTPE]i|[eE][+]?[0-9]{1,2}|[0-9]{9}m)?$')) && isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('1Ki')) && !quantity(string(self)).isGreaterThan(quantity('1Ti')))",optionalOldSelf=true,message="reassignment.maxBytesPerSecond must be between 1Ki and 1Ti: write a size like 20Mi or 20M (no trailing B; m means thousandths of a byte)"
	MaxBytesPerSecond *resource.Quantity `json:"maxBytesPerSecond,omitempty"`

	// maxConcurrent is the number of reassignments in progress at which a scale-down or rebalance waits before it starts
	// another. Reassignments that you request count towards it, but never wait. Defaults to 8.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1000
	MaxConcurrent *int32 `json:"maxConcurrent,omitempty"`
}
