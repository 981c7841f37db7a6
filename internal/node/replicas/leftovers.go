package replicas

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxLeftovers limits the list in a page of node events. Beyond it, only each completed deletion is reported.
const maxLeftovers = 1000

// leftovers lists the replicas that are on disk although the metadata up to asOf does not assign them to this broker.
// asOf is 0 if the list is unknown. It waits while an image is being applied.
func (a *applier) leftovers() (list []nodeapi.Leftover, asOf ident.Offset) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.cleared || a.env.Dir.Offline() != nil {
		return nil, 0
	}
	image := a.env.Image()
	seen := map[ident.TopicPartition]bool{}
	add := func(id ident.TopicPartition) {
		if !seen[id] {
			seen[id] = true
			list = append(list, nodeapi.Leftover{TopicID: id.Topic, Index: id.Index})
		}
	}
	// A log that is being opened or flushed is removed once that has finished.
	for _, o := range a.openings.inProgress {
		if !a.env.Assigned(image, o.id) {
			add(o.id)
		}
	}
	for _, id := range a.removals.Pending() {
		add(id)
	}
	if len(list) > maxLeftovers {
		return nil, 0
	}
	asOf, _ = image.Position()
	return list, asOf
}
