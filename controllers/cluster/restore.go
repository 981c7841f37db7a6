package cluster

import (
	"time"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ImportRecheck is how often to check a State that AwaitsImport. The cancellation of a restore changes no metadata.
const ImportRecheck = 10 * time.Second

// AfterImport hides the metadata until a restore has imported the source's. A reconciler would otherwise create what is
// about to arrive, and then take the restored topic for one that it may delete.
func (s State) AfterImport(set *resolved.ReplicaSet) State {
	if s.AwaitsImport = apiview.AwaitsImport(set, s.Image); s.AwaitsImport {
		s.Image = nil
	}
	return s
}

// UnreadText explains why Image is nil.
func (s State) UnreadText() string {
	if s.AwaitsImport {
		return "the ReplicaSet has yet to restore its metadata; see its Restored condition"
	}
	return "the ReplicaSet's metadata has not been read yet"
}

// AwaitsRestore reports whether a partition of a restored topic is still recovering, so that it serves no clients.
func AwaitsRestore(image *metadata.Image, id ident.TopicPartition) bool {
	if image == nil {
		return false
	}
	topic, found := image.TopicByID(id.Topic)
	if !found {
		return false
	}
	if p, found := topic.Partition(id.Index); !found || p.RecoveryState != metadata.Recovering {
		return false
	}
	_, marked := marks.RestoreOf(image, topic.Name)
	return marked
}
