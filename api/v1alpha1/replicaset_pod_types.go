package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
)

// Kubernetes 1.31 to 1.33 estimate the cost of a CEL rule as if every int-or-string value were 3 MiB long, whatever its
// maxLength, and reject a CRD whose rules together exceed a budget. The rules below name their keys because iterating
// over the map would double their estimate.

// Resources holds the compute resources of a container.
//
// +kubebuilder:validation:XValidation:rule="!has(self.requests) || self.requests.all(k, k in ['cpu', 'memory', 'ephemeral-storage'])",message="the supported resources are cpu, memory and ephemeral-storage"
// +kubebuilder:validation:XValidation:rule="!has(self.limits) || self.limits.all(k, k in ['cpu', 'memory', 'ephemeral-storage'])",message="the supported resources are cpu, memory and ephemeral-storage"
type Resources struct {
	// requests sets the cpu, memory and ephemeral-storage reserved for the container.
	// +optional
	// +kubebuilder:validation:MaxProperties=3
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || !('cpu' in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}')) && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0')) && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))",optionalOldSelf=true,message="cpu must be between 0 and 4096 cores: write it like 500m or 2"
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || (['memory', 'ephemeral-storage'].all(k, !(k in self) || self[k] in [dyn(0), dyn('0')] || (type(self[k]) == int || !self[k].matches('[eE].{4}|.{33}')) && isQuantity(string(self[k])) && !quantity(string(self[k])).isLessThan(quantity('1Mi')) && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))",optionalOldSelf=true,message="memory and ephemeral-storage must be 0 or between 1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Requests corev1.ResourceList `json:"requests,omitempty"`

	// limits sets the maximum cpu, memory and ephemeral-storage of the container.
	// +optional
	// +kubebuilder:validation:MaxProperties=3
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || !('cpu' in self) || (type(self['cpu']) == int || !self['cpu'].matches('[eE].{4}|.{33}')) && isQuantity(string(self['cpu'])) && !quantity(string(self['cpu'])).isLessThan(quantity('0')) && !quantity(string(self['cpu'])).isGreaterThan(quantity('4096'))",optionalOldSelf=true,message="cpu must be between 0 and 4096 cores: write it like 500m or 2"
	// +kubebuilder:validation:XValidation:rule="(oldSelf.hasValue() && oldSelf.value() == self) || (['memory', 'ephemeral-storage'].all(k, !(k in self) || self[k] in [dyn(0), dyn('0')] || (type(self[k]) == int || !self[k].matches('[eE].{4}|.{33}')) && isQuantity(string(self[k])) && !quantity(string(self[k])).isLessThan(quantity('1Mi')) && !quantity(string(self[k])).isGreaterThan(quantity('8Ei'))))",optionalOldSelf=true,message="memory and ephemeral-storage must be 0 or between 1Mi and 8Ei: write a size like 500Mi, 10Gi or 10G (no trailing B; m means thousandths of a byte)"
	Limits corev1.ResourceList `json:"limits,omitempty"`
}

// LabelText is a value.
// +kubebuilder:validation:MaxLength=63
// +kubebuilder:validation:Pattern=`^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$`
type LabelText string

// AnnotationText is the value of an annotation.
// +kubebuilder:validation:MaxLength=4096
type AnnotationText string

// PodsSpec is the configurable part of the pod template.
type PodsSpec struct {
	// labels to add to the pods.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) <= 317 && !k.startsWith('app.kubernetes.io/') && !k.startsWith('replication.highwater.dev/') && k != 'pod-template-hash')",message="labels app.kubernetes.io/*, replication.highwater.dev/* and pod-template-hash are reserved, and keys are limited to 317 characters"
	Labels map[string]LabelText `json:"labels,omitempty"`

	// annotations to add to the pods.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	// +kubebuilder:validation:XValidation:rule="self.all(k, size(k) <= 317 && !k.startsWith('replication.highwater.dev/'))",message="annotations replication.highwater.dev/* are reserved, and keys are limited to 317 characters"
	Annotations map[string]AnnotationText `json:"annotations,omitempty"`

	// nodeSelector that a Kubernetes node must match.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	NodeSelector map[string]LabelText `json:"nodeSelector,omitempty"`

	// tolerations of the pods.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Tolerations []Toleration `json:"tolerations,omitempty"`

	// topologySpread sets topology spread constraints. Brokers and dedicated voters are spread separately. By default
	// they prefer different hosts, zones and racks; an entry replaces the default for its topologyKey.
	// +optional
	// +listType=map
	// +listMapKey=topologyKey
	// +kubebuilder:validation:MaxItems=4
	TopologySpread []TopologySpread `json:"topologySpread,omitempty"`

	// affinity sets scheduling rules, which apply in addition to the default spreading.
	// +optional
	Affinity *Affinity `json:"affinity,omitempty"`

	// priorityClassName is the PriorityClass of the pods.
	// +optional
	PriorityClassName ObjectName `json:"priorityClassName,omitempty"`

	// serviceAccountName is the ServiceAccount of the pods. Its token is not mounted. Defaults to default.
	// +optional
	ServiceAccountName ObjectName `json:"serviceAccountName,omitempty"`

	// imagePullSecrets lists the Secrets with registry credentials, in the ReplicaSet's namespace.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	ImagePullSecrets []SecretReference `json:"imagePullSecrets,omitempty"`

	// imagePullPolicy is Always, IfNotPresent or Never. Defaults to IfNotPresent.
	// +optional
	// +kubebuilder:validation:Enum=Always;IfNotPresent;Never
	ImagePullPolicy corev1.PullPolicy `json:"imagePullPolicy,omitempty"`

	// env sets environment variables of the node container, such as HIGHWATER_LOG_LEVEL. Variables that set a node's
	// identity, addresses or paths are reserved.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=64
	Env []EnvVar `json:"env,omitempty"`

	// securityContext sets the user and groups of the pods.
	// +optional
	SecurityContext *PodSecurityContext `json:"securityContext,omitempty"`

	// readinessGates lists conditions that another controller must set to True on a broker's pod before it is ready, such
	// as the health of its load balancer target. Dedicated voters do not get them. Gates that admission injects need no
	// entry.
	// +optional
	// +listType=map
	// +listMapKey=conditionType
	// +kubebuilder:validation:MaxItems=16
	ReadinessGates []ReadinessGate `json:"readinessGates,omitempty"`

	// terminationGracePeriodSeconds is how long a node may take to stop before the kubelet kills it. A broker hands over
	// its leaderships for up to 20s and then flushes its logs; one that is killed verifies them at its next start.
	// Defaults to 60.
	// +optional
	// +kubebuilder:validation:Minimum=30
	// +kubebuilder:validation:Maximum=3600
	TerminationGracePeriodSeconds *int64 `json:"terminationGracePeriodSeconds,omitempty"`
}

// SchedulingSpec has the fields of PodsSpec that select Kubernetes nodes.
type SchedulingSpec struct {
	// nodeSelector that a Kubernetes node must match.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	NodeSelector map[string]LabelText `json:"nodeSelector,omitempty"`

	// tolerations of the pods.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Tolerations []Toleration `json:"tolerations,omitempty"`

	// topologySpread sets topology spread constraints. An entry replaces the default for its topologyKey.
	// +optional
	// +listType=map
	// +listMapKey=topologyKey
	// +kubebuilder:validation:MaxItems=4
	TopologySpread []TopologySpread `json:"topologySpread,omitempty"`

	// affinity sets scheduling rules, which apply in addition to the default spreading.
	// +optional
	Affinity *Affinity `json:"affinity,omitempty"`

	// priorityClassName is the PriorityClass of the pods.
	// +optional
	PriorityClassName ObjectName `json:"priorityClassName,omitempty"`
}

// ReadinessGate references a pod condition.
type ReadinessGate struct {
	// conditionType is the type of the condition.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	ConditionType string `json:"conditionType"`
}

// ObjectName is the name of a Kubernetes object. An empty name is the same as an absent one.
// +kubebuilder:validation:MaxLength=253
// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$`
type ObjectName string

// SecretReference names a Secret.
type SecretReference struct {
	// name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	Name ObjectName `json:"name"`
}

// PodSecurityContext sets the user and groups of a pod. The pod always meets the restricted Pod Security Standard.
type PodSecurityContext struct {
	// runAsUser is the user ID of the node process. Defaults to 65532; on OpenShift the platform assigns it.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=2147483647
	RunAsUser *int64 `json:"runAsUser,omitempty"`

	// runAsGroup is the group ID of the node process. Defaults to 65532; on OpenShift the platform assigns it.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2147483647
	RunAsGroup *int64 `json:"runAsGroup,omitempty"`

	// fsGroup is the group that owns the volume. Defaults to 65532; on OpenShift the platform assigns it.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=2147483647
	FSGroup *int64 `json:"fsGroup,omitempty"`

	// fsGroupChangePolicy controls when the kubelet grants fsGroup access to all files on the volume. Defaults to Always
	// if runAsUser is set, so that the previous user's files stay writable, and to OnRootMismatch otherwise.
	// +optional
	// +kubebuilder:validation:Enum=OnRootMismatch;Always
	FSGroupChangePolicy corev1.PodFSGroupChangePolicy `json:"fsGroupChangePolicy,omitempty"`

	// supplementalGroups lists further group IDs of the node process.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:Minimum=0
	// +kubebuilder:validation:items:Maximum=2147483647
	SupplementalGroups []int64 `json:"supplementalGroups,omitempty"`
}

// Toleration allows pods to run on Kubernetes nodes with a matching taint.
//
// +kubebuilder:validation:XValidation:rule="has(self.key) || self.?operator.orValue('Equal') == 'Exists'",message="a toleration without a key requires operator Exists"
// +kubebuilder:validation:XValidation:rule="!has(self.value) || self.?operator.orValue('Equal') == 'Equal'",message="a toleration with operator Exists must not have a value"
type Toleration struct {
	// key is the taint key to match. Omit it with operator Exists to match all taints.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Key string `json:"key,omitempty"`

	// operator is Equal to match the taint's value, or Exists to match any value. Defaults to Equal.
	// +optional
	// +kubebuilder:validation:Enum=Exists;Equal
	Operator corev1.TolerationOperator `json:"operator,omitempty"`

	// value is the taint value to match.
	// +optional
	Value LabelText `json:"value,omitempty"`

	// effect is the taint effect to match. Defaults to all effects.
	// +optional
	// +kubebuilder:validation:Enum=NoSchedule;PreferNoSchedule;NoExecute
	Effect corev1.TaintEffect `json:"effect,omitempty"`

	// tolerationSeconds is how long a pod tolerates a NoExecute taint before it is evicted. Defaults to no limit.
	// +optional
	// +kubebuilder:validation:Minimum=0
	TolerationSeconds *int64 `json:"tolerationSeconds,omitempty"`
}

// TopologySpread spreads pods across topology domains.
type TopologySpread struct {
	// topologyKey is the Kubernetes node label that defines the domains.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey"`

	// maxSkew is the maximum difference in pod count between two domains. Defaults to 1.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	MaxSkew *int32 `json:"maxSkew,omitempty"`

	// whenUnsatisfiable controls whether a pod that would violate the constraint stays pending (DoNotSchedule) or is
	// scheduled (ScheduleAnyway). Defaults to ScheduleAnyway.
	// +optional
	// +kubebuilder:validation:Enum=DoNotSchedule;ScheduleAnyway
	WhenUnsatisfiable corev1.UnsatisfiableConstraintAction `json:"whenUnsatisfiable,omitempty"`
}

// RackSpec derives each broker's rack (broker.rack) from the Kubernetes node that runs it.
//
// +kubebuilder:validation:XValidation:rule="has(self.topologyKey) || has(self.enabled) && !self.enabled",fieldPath=".topologyKey",message="topologyKey is required: set it to a node label, such as topology.kubernetes.io/zone"
type RackSpec struct {
	// enabled is false to stop using racks. Defaults to true. Removing rack leaves them in use.
	// +optional
	Enabled *bool `json:"enabled,omitempty"`

	// topologyKey is the Kubernetes node label whose value is the rack, such as topology.kubernetes.io/zone. It is required
	// unless enabled is false.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	// +kubebuilder:validation:XValidation:rule="self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$') && self.indexOf('/') <= 253",message="rack.topologyKey must be a label key, such as topology.kubernetes.io/zone"
	TopologyKey string `json:"topologyKey,omitempty"`

	// clientZones maps the addresses of clients to zones; the most specific range applies. Consumers without a client.rack
	// then read from their zone. A change restarts no node.
	// +optional
	// +listType=map
	// +listMapKey=cidr
	// +kubebuilder:validation:MaxItems=256
	ClientZones *[]ClientZone `json:"clientZones,omitempty"`
}

// ClientZone places a range of addresses in a zone.
type ClientZone struct {
	// cidr is an IPv4 or IPv6 range, such as 10.0.0.0/19 or 2001:db8::/56.
	// +required
	// +kubebuilder:validation:MaxLength=43
	// +kubebuilder:validation:XValidation:rule="isCIDR(self) && string(cidr(self).masked()) == self",message="cidr must be a range without host bits, such as 10.0.0.0/19 or 2001:db8::/56: write IPv6 in its shortest form, in lowercase"
	CIDR string `json:"cidr"`

	// zone is the rack of the brokers in the same zone, such as us-east-1a. It can also name a zone without brokers.
	// +required
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule="self.matches('^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$')",message="zone must be a value of the label topologyKey, such as us-east-1a"
	// +kubebuilder:validation:XValidation:rule="self != 'unknown' && self != 'other'",message="the zones unknown and other are reserved for metrics: use another name, or remove the range"
	Zone string `json:"zone"`
}
