package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Affinity holds scheduling rules, in the shape of Kubernetes' Affinity.
type Affinity struct {
	// nodeAffinity selects Kubernetes nodes.
	// +optional
	NodeAffinity *NodeAffinity `json:"nodeAffinity,omitempty"`

	// podAffinity places the pods near other pods.
	// +optional
	PodAffinity *PodAffinity `json:"podAffinity,omitempty"`

	// podAntiAffinity places the pods away from other pods.
	// +optional
	PodAntiAffinity *PodAffinity `json:"podAntiAffinity,omitempty"`
}

// NodeAffinity selects Kubernetes nodes.
type NodeAffinity struct {
	// requiredDuringSchedulingIgnoredDuringExecution must be met for a pod to be scheduled.
	// +optional
	Required *NodeSelector `json:"requiredDuringSchedulingIgnoredDuringExecution,omitempty"`

	// preferredDuringSchedulingIgnoredDuringExecution lists weighted preferences.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Preferred []WeightedNodeSelectorTerm `json:"preferredDuringSchedulingIgnoredDuringExecution,omitempty"`
}

// NodeSelector selects the Kubernetes nodes that match any of its terms.
type NodeSelector struct {
	// nodeSelectorTerms lists the alternatives.
	// +required
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	NodeSelectorTerms []NodeSelectorTerm `json:"nodeSelectorTerms"`
}

// WeightedNodeSelectorTerm is a preference for Kubernetes nodes.
type WeightedNodeSelectorTerm struct {
	// weight of the preference.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`

	// preference selects the preferred nodes.
	// +required
	Preference NodeSelectorTerm `json:"preference"`
}

// NodeSelectorTerm selects the Kubernetes nodes that meet all of its requirements.
type NodeSelectorTerm struct {
	// matchExpressions tests labels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	MatchExpressions []NodeSelectorRequirement `json:"matchExpressions,omitempty"`

	// matchFields lists requirements on metadata.name.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	MatchFields []NodeSelectorRequirement `json:"matchFields,omitempty"`
}

// NodeSelectorRequirement tests a label or field of a Kubernetes node.
//
// +kubebuilder:validation:XValidation:rule="(has(self.values) && size(self.values) > 0) != (self.operator in ['Exists', 'DoesNotExist'])",message="operators Exists and DoesNotExist take no values, and the others require values"
type NodeSelectorRequirement struct {
	// key is the label or field.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Key string `json:"key"`

	// operator is In, NotIn, Exists, DoesNotExist, Gt or Lt.
	// +required
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist;Gt;Lt
	Operator corev1.NodeSelectorOperator `json:"operator"`

	// values to compare.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=253
	Values []string `json:"values,omitempty"`
}

// PodAffinity relates the pods to other pods.
type PodAffinity struct {
	// requiredDuringSchedulingIgnoredDuringExecution lists terms that must all be met for a pod to be scheduled.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Required []PodAffinityTerm `json:"requiredDuringSchedulingIgnoredDuringExecution,omitempty"`

	// preferredDuringSchedulingIgnoredDuringExecution lists weighted preferences.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Preferred []WeightedPodAffinityTerm `json:"preferredDuringSchedulingIgnoredDuringExecution,omitempty"`
}

// WeightedPodAffinityTerm is a preference that relates to other pods.
type WeightedPodAffinityTerm struct {
	// weight of the preference.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`

	// podAffinityTerm selects the other pods.
	// +required
	PodAffinityTerm PodAffinityTerm `json:"podAffinityTerm"`
}

// PodAffinityTerm selects the topology domains that run certain pods.
type PodAffinityTerm struct {
	// topologyKey is the Kubernetes node label that defines the domains.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey"`

	// labelSelector selects the pods. Without it, no pod matches.
	// +optional
	LabelSelector *LabelSelector `json:"labelSelector,omitempty"`

	// namespaces of the pods. Defaults to the ReplicaSet's, unless namespaceSelector is set.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	Namespaces []string `json:"namespaces,omitempty"`

	// namespaceSelector adds namespaces. An empty one matches all.
	// +optional
	NamespaceSelector *LabelSelector `json:"namespaceSelector,omitempty"`

	// matchLabelKeys lists labels that must have the same value as on the new pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=317
	MatchLabelKeys []string `json:"matchLabelKeys,omitempty"`

	// mismatchLabelKeys lists labels that must not have the same value as on the new pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=317
	MismatchLabelKeys []string `json:"mismatchLabelKeys,omitempty"`
}

// LabelSelector selects the objects that meet all of its requirements.
type LabelSelector struct {
	// matchLabels must all match.
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	MatchLabels map[string]LabelText `json:"matchLabels,omitempty"`

	// matchExpressions tests labels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	MatchExpressions []LabelSelectorRequirement `json:"matchExpressions,omitempty"`
}

// LabelSelectorRequirement tests a label.
//
// +kubebuilder:validation:XValidation:rule="(has(self.values) && size(self.values) > 0) != (self.operator in ['Exists', 'DoesNotExist'])",message="operators Exists and DoesNotExist take no values, and the others require values"
type LabelSelectorRequirement struct {
	// key is the label.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Key string `json:"key"`

	// operator is In, NotIn, Exists or DoesNotExist.
	// +required
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist
	Operator metav1.LabelSelectorOperator `json:"operator"`

	// values to compare.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=128
	Values []LabelText `json:"values,omitempty"`
}
