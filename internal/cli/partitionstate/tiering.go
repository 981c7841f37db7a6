package partitionstate

import (
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// AwaitsBucket reports whether a partition has a leader that serves no clients until it has taken over the records in the
// bucket, after an unclean election or in a restore.
func AwaitsBucket(image *metadata.Image, key Key) bool {
	topic, found := image.Topic(key.Topic)
	if !found {
		return false
	}
	if p, found := topic.Partition(key.Index); !found || p.Leader == ident.NoNode || p.RecoveryState != metadata.Recovering {
		return false
	}
	_, restoring := marks.RestoreOf(image, key.Topic)
	return restoring || apiview.Tiered(image, key.Topic)
}
