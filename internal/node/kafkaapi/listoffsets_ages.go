package kafkaapi

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxAgeLookup limits the time that a request spends on ages. The rest are unknown.
const maxAgeLookup = 750 * time.Millisecond

// ageLookups collects the offsets whose lag in time a ListOffsets request asks for; see nodeapi.AgeRequests.
type ageLookups struct {
	partitions []partitionAges
	count      int
}

type partitionAges struct {
	replica *replicas.Replica
	// topic and partition are indexes into the response.
	topic, partition int
	offsets          []int64
	ages             []replicas.Age
}

// add notes what is requested of a partition that this broker leads, and that the client may describe.
func (l *ageLookups) add(r *replicas.Replica, asked *kmsg.ListOffsetsRequestTopicPartition, topic, partition int) {
	if offsets := nodeapi.AgesRequested(asked, nodeapi.MaxAgesPerRequest-l.count); len(offsets) > 0 {
		l.partitions = append(l.partitions, partitionAges{r, topic, partition, offsets, make([]replicas.Age, len(offsets))})
		l.count += len(offsets)
	}
}

// respond starts all lookups before it waits for those in the bucket, so that a slow bucket hides no local age.
func (l *ageLookups) respond(ctx context.Context, job *compression.Job, resp *kmsg.ListOffsetsResponse) {
	if l.count == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxAgeLookup)
	defer cancel()
	for _, p := range l.partitions {
		for i := 0; i < len(p.offsets) && ctx.Err() == nil; i++ {
			p.ages[i] = p.replica.AgeAt(ident.Offset(p.offsets[i]), job)
		}
	}
	for _, p := range l.partitions {
		var known []nodeapi.OffsetAge
		for i, age := range p.ages {
			if age.Loading != nil {
				select {
				case <-age.Loading:
				case <-ctx.Done():
				}
				age = p.replica.AgeAt(ident.Offset(p.offsets[i]), job)
			}
			if age.Known {
				known = append(known, nodeapi.OffsetAge{Offset: p.offsets[i], Age: age.Duration})
			}
		}
		nodeapi.SetAges(&resp.Topics[p.topic].Partitions[p.partition], known)
	}
}
