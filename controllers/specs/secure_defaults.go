package specs

// Release 0.5.0 installed the admission policy highwater-secure-defaults against the operator of 0.4.0, and an upgrade leaves it
// in place. It admits a pod of a ReplicaSet with the label only if the pod has the annotation, and the adoption of a PVC with
// the label only if the label changes too.
const (
	// LabelSecureDefaults has the UID of a ReplicaSet that 0.4.0 would have opened. It is on that and on its PVCs.
	LabelSecureDefaults = labelPrefix + "secure-defaults"
	// annotationSecureDefaults is "true" on the pod of every node.
	annotationSecureDefaults = labelPrefix + "secure-defaults"
)
