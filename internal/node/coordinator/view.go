package coordinator

import (
	"time"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// view is an immutable metadata image with counters, from which a machine that has skipped images can tell what changed.
type view struct {
	image  *metadata.Image
	timing group.Timing
	// changes counts the images that created, grew or deleted a topic, or changed the ACLs, which decide what a regular
	// expression matches. deletions counts those that deleted a topic.
	changes, deletions int
}

// after returns the view of the next image.
func (v view) after(delta *metadata.Delta, image *metadata.Image) *view {
	changed, deleted := group.ChangesTopics(v.image, image, delta)
	if changed || !image.SameACLs(v.image) {
		v.changes++
	}
	if deleted {
		v.deletions++
	}
	v.image, v.timing = image, group.Timing(brokerconfig.GroupsIn(image).Timing())
	return &v
}

// session implements group.Sessions.
func (v *view) session(id string) (timeout, heartbeat time.Duration, own bool) {
	config := v.image.Config(metadata.ResourceGroup, id)
	if config.Len() == 0 {
		return 0, 0, false
	}
	timeout, heartbeat = brokerconfig.GroupsIn(v.image).Session(config.Get)
	return timeout, heartbeat, true
}
