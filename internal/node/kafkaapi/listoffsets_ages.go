package kafkaapi

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxAgeLookup limits the time that a request spends on ages. The rest are unknown.
const maxAgeLookup = 750 * time.Millisecond

// ageLookups collects the offsets whose lag in time a ListOffsets request asks for; see nodeapi.AgeRequests.
type ageLookups []ageLookup

type ageLookup struct {
	nodeapi.RankedOffset
	replica *replicas.Replica
	entry   responseEntry
	age     replicas.Age
}

// responseEntry has the indexes of a partition in a response.
type responseEntry struct{ topic, partition int }

// add notes what is requested of a partition that this broker leads, and that the client may describe.
func (l *ageLookups) add(r *replicas.Replica, asked *kmsg.ListOffsetsRequestTopicPartition, topic, partition int) {
	for _, offset := range nodeapi.AgesRequested(asked, nodeapi.MaxAgesPerRequest-len(*l)) {
		*l = append(*l, ageLookup{offset, r, responseEntry{topic, partition}, replicas.Age{Gap: nodeapi.AgeBeyondLimit}})
	}
}

// respond starts all lookups, in the order of their ranks, before it waits for those in the bucket, so that a slow bucket
// hides no local age.
func (l *ageLookups) respond(ctx context.Context, job *compression.Job, resp *kmsg.ListOffsetsResponse) {
	lookups := *l
	if len(lookups) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxAgeLookup)
	defer cancel()
	slices.SortFunc(lookups, func(a, b ageLookup) int { return cmp.Compare(a.Rank, b.Rank) })
	for i := 0; i < len(lookups) && ctx.Err() == nil; i++ {
		lookups[i].age = lookups[i].replica.AgeAt(lookups[i].Cursor, job)
	}
	ages := map[responseEntry][]nodeapi.OffsetAge{}
	for _, lookup := range lookups {
		age := lookup.age
		for waiting := true; waiting && age.Loading != nil; { // for an index, and then for a block
			select {
			case <-age.Loading:
			case <-ctx.Done():
				waiting = false
			}
			age = lookup.replica.AgeAt(lookup.Cursor, job)
		}
		ages[lookup.entry] = append(ages[lookup.entry], nodeapi.OffsetAge{Cursor: lookup.Cursor, Age: age.Duration, Gap: age.Gap})
	}
	for entry, found := range ages {
		nodeapi.SetAges(&resp.Topics[entry.topic].Partitions[entry.partition], found)
	}
}
