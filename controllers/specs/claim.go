package specs

import (
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
)

// annotationExplicitClass distinguishes a StorageClass from the spec from a default that the API server filled in.
const annotationExplicitClass = "replication.highwater.dev/explicit-storage-class"

// defaultVoterSize is the volume of a dedicated voter when the spec says nothing. The metadata log and
// its snapshots stay at some 100 MiB, and more only while there is more metadata than that.
var defaultVoterSize = resource.MustParse("1Gi")

// Identity is what a claim says of the volume.
type Identity struct {
	ClusterID   ident.UUID
	DirectoryID ident.UUID
	NodeID      int32
	// Formatted says that the cluster has seen the node with this directory.
	Formatted bool
	// First says that the node is one of the first voters, which form the quorum, of FirstVoters in all; 0 is not known.
	// Every other voter joins: it has no vote before it was added.
	First       bool
	FirstVoters int32
}

// Claim builds a node's PersistentVolumeClaim. It carries the node's identity, and the metadata of
// BindClaim. firstVoters is of how many first voters a voter is one; 0 when it joins.
func Claim(rs *resolved.ReplicaSet, node Node, clusterID, directoryID ident.UUID, firstVoters int32) *corev1.PersistentVolumeClaim {
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Name:      ClaimName(rs, node.ID),
			Namespace: rs.Namespace,
			Labels:    nodeLabels(rs, node),
			Annotations: map[string]string{
				AnnotationClusterID:   clusterID.String(),
				AnnotationDirectoryID: directoryID.String(),
			},
		},
		Spec: claimSpec(rs, node),
	}
	switch {
	case node.Role.Votes() && firstVoters > 0:
		claim.Annotations[AnnotationFirstVoters] = strconv.Itoa(int(firstVoters))
	case node.Role.Votes():
		claim.Annotations[AnnotationJoins] = "true"
	}
	if claim.Spec.StorageClassName != nil {
		claim.Annotations[annotationExplicitClass] = "true"
	}
	SetClaimMetadata(rs, &claim.ObjectMeta)
	BindClaim(rs, claim)
	return claim
}

func claimSpec(rs *resolved.ReplicaSet, node Node) corev1.PersistentVolumeClaimSpec {
	return corev1.PersistentVolumeClaimSpec{
		AccessModes:      []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		StorageClassName: claimClass(rs, node),
		Resources:        corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: ClaimSize(rs, node)}},
	}
}

// DescribeVolume names the size and the storage class that the spec requests for a node.
func DescribeVolume(rs *resolved.ReplicaSet, node Node) string {
	size := ClaimSize(rs, node)
	if class := claimClass(rs, node); class != nil {
		return size.String() + " in storage class " + *class
	}
	return size.String() + " in the default storage class"
}

// claimClass returns nil for the default StorageClass.
func claimClass(rs *resolved.ReplicaSet, node Node) *string {
	if own := rs.Spec.Quorum.Storage; node.Role == hwv1alpha1.RoleVoter && own != nil && own.StorageClassName != nil {
		return own.StorageClassName
	}
	return rs.Spec.Storage.StorageClassName
}

// ClaimHasClass reports whether a node's PVC has the StorageClass that the spec selects.
func ClaimHasClass(rs *resolved.ReplicaSet, node Node, claim *corev1.PersistentVolumeClaim) bool {
	if class := claimClass(rs, node); class != nil {
		return ptr.Equal(class, claim.Spec.StorageClassName)
	}
	return claim.Annotations[annotationExplicitClass] == ""
}

// ClaimSize is how large the spec wants a node's volume.
func ClaimSize(rs *resolved.ReplicaSet, node Node) resource.Quantity {
	switch {
	case node.Role != hwv1alpha1.RoleVoter:
		return rs.Spec.Storage.Size
	case rs.Spec.Quorum.Storage != nil:
		return rs.Spec.Quorum.Storage.Size
	default:
		return defaultVoterSize
	}
}

// ClaimCapacity returns the capacity of a PVC, or its request if that is less: storage may round a capacity up.
func ClaimCapacity(claim *corev1.PersistentVolumeClaim) resource.Quantity {
	requested := claim.Spec.Resources.Requests[corev1.ResourceStorage]
	if capacity, known := claim.Status.Capacity[corev1.ResourceStorage]; known && capacity.Cmp(requested) < 0 {
		return capacity
	}
	return requested
}

// ClaimMismatches reports whether only a new PVC can give the node the storage class and size of the spec.
func ClaimMismatches(rs *resolved.ReplicaSet, node Node, claim *corev1.PersistentVolumeClaim) bool {
	wanted := ClaimSize(rs, node)
	return wanted.Cmp(ClaimCapacity(claim)) < 0 || !ClaimHasClass(rs, node, claim)
}

// ClaimIdentity reads what Claim wrote. It is false for a claim that is not of this ReplicaSet, or whose identity
// can't be read.
func ClaimIdentity(rs metav1.Object, claim *corev1.PersistentVolumeClaim) (Identity, bool) {
	if claim.Labels[LabelReplicaSetUID] != string(rs.GetUID()) {
		return Identity{}, false
	}
	return RetainedClaimIdentity(rs, claim)
}

// RetainedClaimIdentity is like ClaimIdentity, but also accepts a PVC of an earlier ReplicaSet with the same name.
func RetainedClaimIdentity(rs metav1.Object, claim *corev1.PersistentVolumeClaim) (Identity, bool) {
	id, err := strconv.ParseInt(claim.Labels[LabelNodeID], 10, 32)
	if err != nil || claim.Name != ClaimName(rs, int32(id)) {
		return Identity{}, false
	}
	identity := Identity{NodeID: int32(id), Formatted: claim.Annotations[AnnotationFormatted] == "true"}
	if identity.ClusterID, err = ident.ParseUUID(claim.Annotations[AnnotationClusterID]); err != nil {
		return Identity{}, false
	}
	if identity.DirectoryID, err = ident.ParseUUID(claim.Annotations[AnnotationDirectoryID]); err != nil {
		return Identity{}, false
	}
	born := claim.Labels[LabelRole]
	identity.First = (born == component(hwv1alpha1.RoleVoter) || born == component(hwv1alpha1.RoleCombined)) && claim.Annotations[AnnotationJoins] != "true"
	if n, err := strconv.ParseInt(claim.Annotations[AnnotationFirstVoters], 10, 32); err == nil && identity.First {
		identity.FirstVoters = int32(n)
	}
	return identity, true
}
