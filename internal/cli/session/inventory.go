package session

import (
	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Inventory has the metadata and the objects of a cluster, or why they are missing, so that several reports can share
// one reading of them.
type Inventory struct {
	ReplicaSet *resolved.ReplicaSet

	// Metadata is nil if MetadataErr is set. A tenant has Visible instead, and no Pods.
	Metadata    *Metadata
	Visible     *Visible
	MetadataErr error

	Pods    []corev1.Pod
	PodsErr error

	Topics     []hwv1alpha1.Topic
	Partitions []hwv1alpha1.Partition
	ObjectsErr error
}

// Image returns nil without the metadata.
func (in *Inventory) Image() *metadata.Image {
	switch {
	case in.Metadata != nil:
		return in.Metadata.Image
	case in.Visible != nil:
		return in.Visible.Image
	}
	return nil
}
