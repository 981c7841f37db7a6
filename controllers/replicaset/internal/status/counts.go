//go:build ignore

package replicaset

import (
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/topicname"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

type topicIndex struct {
	topic string
	index int32
}

// count counts the partitions of an image. managed are those that have a Partition object; defaultMinISR holds for
// topics that say nothing, where the cluster's metadata does not either.
func count(image *metadata.Image, managed map[topicIndex]bool, defaultMinISR int32) hwv1alpha1.PartitionCounts {
	var c hwv1alpha1.PartitionCounts
	defaults := topicconfig.Defaults{topicconfig.MinInsyncReplicas: strconv.Itoa(int(defaultMinISR))}
	for topic := range image.Topics() {
		minISR := defaults.MinISR(topicconfig.In(image, topic.Name))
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
			if !managed[topicIndex{topic.Name, index}] && !topicname.IsInternal(topic.Name) {
				c.Unmanaged++
			}
		}
	}
	return c
}
