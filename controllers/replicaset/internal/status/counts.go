package status

import (
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// count counts the partitions of an image. managed has those of a Topic or Partition; a read-only copy belongs to its
// Mirror. defaultMinISR applies if neither the topic nor the cluster's metadata sets a min ISR.
func count(image *metadata.Image, managed *observed.Managed, defaultMinISR int32) hwv1alpha1.PartitionCounts {
	var c hwv1alpha1.PartitionCounts
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(defaultMinISR))}
	for topic := range image.Topics() {
		minISR := defaults.MinISR(topicconfig.In(image, topic.Name))
		mirrored := mirrorlink.Of(image, topic.Name).ReadOnly()
		for index, partition := range topic.Partitions() {
			c.Total++
			if partition.UnderReplicated() {
				c.UnderReplicated++
			}
			if len(partition.ISR) < partition.EffectiveMinISR(minISR) {
				c.UnderMinISR++
			}
			if partition.Reassigning() {
				c.Reassigning++
			}
			if partition.Leader < 0 {
				c.Offline++
			}
			if slices.Contains(partition.Directories, ident.LostDirectory) {
				c.Damaged++
			}
			if !mirrored && !managed.Has(topic.Name, index) && !topicname.IsInternal(topic.Name) {
				c.Unmanaged++
			}
		}
	}
	return c
}
