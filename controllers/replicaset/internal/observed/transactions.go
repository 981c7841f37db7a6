package observed

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// KnowsFeatures reports whether the cluster's first records, which have its feature levels, have been read.
func (snap Snapshot) KnowsFeatures() bool {
	return snap.State.Image != nil && snap.State.Image.Feature(metadata.FeatureMetadataVersion) > 0
}

// Transactions returns the state of transactions in the metadata, or the stored one until the cluster's first records
// have been read. It is nil if neither is known.
func (snap Snapshot) Transactions() *hwv1alpha1.TransactionsStatus {
	if !snap.KnowsFeatures() {
		return snap.RS.Status.Transactions
	}
	image := snap.State.Image
	return &hwv1alpha1.TransactionsStatus{Enabled: coordinatortopic.TransactionsEnabled(image), Version: int32(image.Feature(metadata.FeatureTransaction))}
}
