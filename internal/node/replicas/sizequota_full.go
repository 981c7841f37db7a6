package replicas

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// fullSurveyInterval is the delay of a Topic's condition Full. A survey locks every replica.
const fullSurveyInterval = 10 * time.Second

// fullPartitions reports to the operator which partitions reject writes at their tenant's size limit.
type fullPartitions struct {
	env    *host.Env
	hosted *hostedReplicas
	last   atomic.Pointer[[]nodeapi.FullPartition] // sorted
}

func newFullPartitions(env *host.Env, hosted *hostedReplicas) *fullPartitions {
	f := &fullPartitions{env: env, hosted: hosted}
	f.last.Store(new([]nodeapi.FullPartition))
	env.Facts.SetFull(f.list)
	return f
}

func (f *fullPartitions) list() []nodeapi.FullPartition { return *f.last.Load() }

func (f *fullPartitions) run(ctx context.Context) { loop.Every(ctx, fullSurveyInterval, f.survey) }

func (f *fullPartitions) survey() {
	var full []nodeapi.FullPartition
	f.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.quota.stopsWrites(r.partition) {
			full = append(full, nodeapi.FullPartition{TopicID: r.id.Topic, Index: r.id.Index, LimitBytes: r.quota.Bytes})
		}
	})
	slices.SortFunc(full, func(a, b nodeapi.FullPartition) int {
		return cmp.Or(slices.Compare(a.TopicID[:], b.TopicID[:]), cmp.Compare(a.Index, b.Index))
	})
	full = full[:min(len(full), nodeapi.MaxFullPartitions)]
	if before := f.last.Swap(&full); !slices.Equal(*before, full) {
		f.env.Facts.Add(nodeapi.Fact{Kind: nodeapi.FullChanged, Time: f.env.Clock.Wall().UTC(), Replica: f.env.Config.NodeID})
	}
}
