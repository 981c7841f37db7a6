package coordinator

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxAgeLookups limits the positions whose age one measurement requests.
const maxAgeLookups = 20_000

// agePositions returns at most limit positions with lag, with those of the most urgent topics first.
func (r *lagReport) agePositions(limit int) (positions []nodeapi.Position) {
	for _, t := range slices.SortedFunc(slices.Values(r.topics), byUrgency) {
		positions = append(positions, t.behind[:min(len(t.behind), limit-len(positions))]...)
	}
	return positions
}

// setAges completes a report before it is published.
func (r *lagReport) setAges(ages nodeapi.Ages) {
	for i := range r.topics {
		t := &r.topics[i]
		t.unknownAges = t.unknown
		for _, p := range t.behind {
			age, known := ages[p]
			if t.age = max(t.age, age); !known {
				t.unknownAges++
			}
		}
		t.behind = nil
	}
}

// queryAges queries the leaders of the positions concurrently until ctx ends.
func queryAges(ctx context.Context, request RequestFunc, image *metadata.Image, positions []nodeapi.Position) nodeapi.Ages {
	byLeader := map[ident.NodeID][]nodeapi.Position{}
	for _, p := range positions {
		if topic, exists := image.Topic(p.Topic); exists {
			if state, exists := topic.Partition(p.Partition); exists {
				byLeader[state.Leader] = append(byLeader[state.Leader], p)
			}
		}
	}
	var queries sync.WaitGroup
	var mu sync.Mutex
	ages := nodeapi.Ages{}
	for leader, led := range byLeader {
		address, ok := InternalAddress(image, leader)
		if !ok {
			continue
		}
		queries.Go(func() {
			for _, r := range nodeapi.AgeRequests(led) {
				response, err := request(ctx, address, r)
				if err != nil {
					return
				}
				mu.Lock()
				ages.Add(response.(*kmsg.ListOffsetsResponse))
				mu.Unlock()
			}
		})
	}
	queries.Wait()
	return ages
}
