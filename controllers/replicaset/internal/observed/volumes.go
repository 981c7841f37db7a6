package observed

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// AnnotationGuarded is the copy of status.guarded.settings on a PVC.
const AnnotationGuarded = "replication.highwater.dev/guarded-settings"

// Volumes describes the PVCs that carry the ReplicaSet's name. Its maps are keyed by node ID.
type Volumes struct {
	// ClusterID is zero while the PVCs do not identify one cluster. Nothing may be created or deleted then.
	ClusterID ident.UUID
	// Claims has the PVCs of that cluster that are bound to the ReplicaSet, including terminating ones.
	Claims map[int32]Claim
	// Foreign has the PVCs that have a node's name but were not adopted.
	Foreign map[int32]Claim
	// Unidentified has the running nodes whose PVC exists but has lost its identity labels or annotations.
	Unidentified map[int32]bool
	// Formatted is true if any volume of the cluster had been used when the PVCs were listed.
	Formatted bool
}

const (
	// AnnotationRecovers marks the PVC of the voter that starts a new quorum from the other nodes' metadata. It
	// prevents a second recovery, and is removed once the new quorum has a leader.
	AnnotationRecovers = "replication.highwater.dev/recovers-quorum"
	// AnnotationSuperseded marks that PVC if the old quorum had a leader again before the new one started. The
	// operator then keeps the new one from starting, even while it cannot reach the old one, unless no other copy of the
	// metadata remains.
	AnnotationSuperseded = "replication.highwater.dev/recovery-superseded"
	// AnnotationJoining marks the PVC that replaces a voter's volume, until the voter set has its directory ID. The
	// status lists voters only by node ID, so without a quorum leader nothing else shows that the volume has no vote.
	AnnotationJoining = "replication.highwater.dev/joining"
	// AnnotationVoter records on a broker's PVC whether the broker is a voter, once that differs from its role at creation.
	AnnotationVoter = "replication.highwater.dev/voter"
	// AnnotationBucket is the location of status.bucket, which may have records that the volume no longer has.
	AnnotationBucket = "replication.highwater.dev/bucket"
	// AnnotationRestoreSource is the location of a restore's source, from the import until the restore is complete.
	AnnotationRestoreSource = "replication.highwater.dev/restore-source"
)

// Claim is a node's PVC and the identity in its labels and annotations. The PVC is nil in the zero value.
type Claim struct {
	*corev1.PersistentVolumeClaim
	specs.Identity
}

// BoundTo reports whether rs has created or adopted the PVC.
func (c Claim) BoundTo(rs *resolved.ReplicaSet) bool {
	return c.Labels[specs.LabelReplicaSetUID] == string(rs.UID)
}

// AwaitsDeletion reports whether the PVC of a deleted ReplicaSet is terminating or left to the garbage collector.
func (c Claim) AwaitsDeletion() bool {
	owner := metav1.GetControllerOf(c)
	return !c.DeletionTimestamp.IsZero() || owner != nil && specs.IsReplicaSetReference(owner)
}

// NeverProvisioned reports whether a PVC has no volume and refers to no data, as one that is being restored does.
func (c Claim) NeverProvisioned() bool {
	return c.PersistentVolumeClaim != nil && c.Status.Phase == corev1.ClaimPending && !c.Formatted &&
		c.Spec.VolumeName == "" && c.Spec.DataSource == nil && c.Spec.DataSourceRef == nil
}

// Recovers reports whether the volume is still waiting for the recovered metadata.
func (c Claim) Recovers() bool {
	return c.PersistentVolumeClaim != nil && c.Annotations[AnnotationRecovers] == "true" && !c.Formatted
}

// LastRanAsVoter reports whether the PVC's node was a voter when the operator last recorded its role.
func (c Claim) LastRanAsVoter() bool {
	if votes, err := strconv.ParseBool(c.Annotations[AnnotationVoter]); err == nil {
		return votes
	}
	return c.First || c.Annotations[specs.AnnotationJoins] == "true"
}

// VolumeDeleted reports whether the volume that the node's pod was created for is terminating or gone.
func (snap Snapshot) VolumeDeleted(id int32) bool {
	pod := snap.Pods[id]
	if pod == nil {
		return false
	}
	if c, exists := snap.Claims[id]; exists {
		return !c.DeletionTimestamp.IsZero() || !MadeFor(pod, c.Identity)
	}
	_, isNew := pod.Annotations[specs.AnnotationFormatPermit] // The cache may not have its PVC yet.
	_, notAdopted := snap.Foreign[id]
	return !isNew && !notAdopted && !snap.Unidentified[id]
}

// LastDirectory returns the directory ID of the node's current or last volume, or "" if it is unknown.
func (snap Snapshot) LastDirectory(id int32) string {
	if c, exists := snap.Claims[id]; exists {
		return c.DirectoryID.String()
	}
	if snap.SeenDirectory(id) == "" && snap.State.Image != nil {
		if broker, registered := snap.State.Image.Broker(ident.NodeID(id)); registered && len(broker.LogDirs) > 0 {
			return broker.LogDirs[0].String()
		}
	}
	return snap.SeenDirectory(id)
}

// SeenDirectory returns the directory ID that the status has for the node, or "".
func (snap Snapshot) SeenDirectory(id int32) string {
	if i := slices.IndexFunc(snap.RS.Status.Nodes, func(n hwv1alpha1.NodeStatus) bool { return n.ID == id }); i >= 0 {
		return snap.RS.Status.Nodes[i].DirectoryID
	}
	return ""
}

// LossAccepted reports whether the node's volume may be given up whatever it holds: it has never been used, its
// replacement exists, or an administrator has agreed.
func (snap Snapshot) LossAccepted(id int32) bool {
	if c, exists := snap.Claims[id]; exists {
		if pod := snap.Pods[id]; !c.Formatted && !Registered(snap.State, c.Identity) || pod != nil && !MadeFor(pod, c.Identity) {
			return true
		}
	}
	directory := snap.LastDirectory(id)
	return directory != "" && slices.ContainsFunc(strings.Split(snap.RS.Annotations[hwv1alpha1.AnnotationAcceptDataLoss], ","),
		func(accepted string) bool { return strings.TrimSpace(accepted) == directory })
}

// Registered reports whether the committed metadata has a registration of the node with this directory.
func Registered(state cluster.State, identity specs.Identity) bool {
	if state.Image == nil {
		return false
	}
	broker, found := state.Image.Broker(ident.NodeID(identity.NodeID))
	return found && slices.Contains(broker.LogDirs, identity.DirectoryID)
}
