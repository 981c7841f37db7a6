package mirrors

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// partition is a mirrored partition in one local leader epoch.
type partition struct {
	id    ident.TopicPartition
	topic string
	epoch ident.Epoch
	link  mirrorlink.Link
	since ident.Instant
	// connection selects the fetcher among those of the source's leader, from 1 on. Only worker.route uses it.
	connection int

	mu     sync.Mutex
	copier *mirror.Copier
	// route is nil while the source's leader is unknown. A response counts only if its request had the current pointer.
	route  *route
	newest newestRoute
}

// route is where a partition is in the source.
type route struct {
	source.Leader
	topicID ident.UUID
}

// reroute keeps the Copier's state if the route is the same. problem explains a nil route.
func (p *partition) reroute(now mirror.Time, next *route, problem *nodeapi.MirrorProblem) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if next == nil || p.route == nil || *next != *p.route {
		p.route = next
		p.copier.OnError(now, problem)
	}
}

// respond calls f unless the route has changed since the request.
func (p *partition) respond(sent *route, f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.route == sent {
		f()
	}
}

// localLog implements mirror.Log.
type localLog struct {
	ctx     context.Context
	options *Options
	id      ident.TopicPartition
	epoch   ident.Epoch
}

func (l localLog) locked(f func(exec.MirrorLog) error) error {
	return l.options.Replicas.Mirror(l.id, l.epoch, f)
}

func (l localLog) State() (state mirror.LogState, err error) {
	err = l.locked(func(m exec.MirrorLog) error { state = m.State(); return nil })
	return state, err
}

func (l localLog) Read(from ident.Offset, maxBytes int) ([]byte, error) {
	var chunk log.Chunk
	if err := l.locked(func(m exec.MirrorLog) (err error) { chunk, err = m.Read(from, maxBytes); return err }); errors.Is(err, exec.ErrRemote) {
		batches, _, err := l.options.Replicas.ReadRemote(l.ctx, l.id, from, maxBytes)
		return batches, err
	} else if err != nil {
		return nil, err
	}
	defer chunk.Release()
	batches, err := chunk.AppendTo(nil)
	if err != nil {
		return nil, l.locked(func(m exec.MirrorLog) error { m.Suspect(err); return err })
	}
	return batches, nil
}

func (l localLog) Append(batches []byte) error {
	valid, invalid := l.validate(batches)
	if valid == 0 {
		return invalid
	}
	return errors.Join(l.locked(func(m exec.MirrorLog) error { return m.Append(batches[:valid]) }), invalid)
}

// validate returns the size of the batches before the first that must not be appended. It runs with no replica locked.
func (l localLog) validate(batches []byte) (size int, err error) {
	for job := l.options.Replicas.DecompressionJob(l.ctx); size < len(batches); {
		one, _, h, err := batch.Next(batches[size:])
		if err == nil {
			err = batch.ValidateStored(one, h, job)
		}
		if err != nil && !errors.Is(err, compression.ErrBusy) {
			err = fmt.Errorf("%w: at offset %d: %w", mirror.ErrInvalid, h.BaseOffset, err)
		}
		// Eviction keeps the state within its quota, except for the producers with open transactions.
		if quota := l.options.ProducerState; err == nil && h.IsTransactional() && !h.IsControl() && quota.Used() > 2*quota.Capacity() {
			err = errors.New("the open transactions exceed the memory for producer state; raise the brokers' memory limit")
		}
		if err == nil && h.HasProducer() {
			err = l.options.CheckProducerID(l.ctx, h.ProducerID)
		}
		if err != nil {
			return size, err
		}
		size += len(one)
	}
	return size, nil
}

func (l localLog) Reposition(to ident.Offset, full bool) error {
	return l.locked(func(m exec.MirrorLog) error {
		if before := m.State(); before.End > before.Start || before.End > 0 && to > before.End {
			l.options.Logger.Warn("discarding or skipping records of a mirrored partition", "topicID", l.id.Topic, "index", l.id.Index,
				"logStart", before.Start, "logEnd", before.End, "continuesAt", to, "all", full)
		}
		return m.Reposition(to, full)
	})
}

func (l localLog) DeleteBelow(offset ident.Offset) {
	_ = l.locked(func(m exec.MirrorLog) error { m.DeleteBelow(offset); return nil }) // The next leader repeats it.
}

func (l localLog) AbortTransactions(nowMs int64) error {
	return l.locked(func(m exec.MirrorLog) error { return m.AbortTransactions(nowMs) })
}

func (l localLog) AbortMarkers() (markers []batch.Marker) {
	_ = l.locked(func(m exec.MirrorLog) error { markers = m.AbortMarkers(); return nil }) // Append fails too.
	return markers
}
