package mirrors

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The source's metadata is requested when a route fails or a partition arrives, within these intervals.
const minRefreshInterval, maxRefreshInterval = 250 * time.Millisecond, 30 * time.Second

// unroutedInterval applies instead while a partition has no route.
const unroutedInterval = time.Second

// worker runs one revision of one Mirror.
type worker struct {
	service *Service
	config  nodeapi.MirrorConfig
	client  *source.Client
	// selectsTopic applies only to topics that are not linked yet.
	selectsTopic func(name string) bool
	pace         pacer
	groups       groupCopier
	refresh      chan struct{}

	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newWorker(s *Service, config nodeapi.MirrorConfig) (*worker, error) {
	w := &worker{service: s, config: config, refresh: make(chan struct{}, 1), pace: pacer{bytesPerSecond: config.MaxBytesPerSecond}}
	var errs [3]error
	w.client, errs[0] = source.NewClient(config, s.options.Memory, s.options.Resolve)
	w.selectsTopic, errs[1] = config.Topics.Compile()
	w.groups.selects, errs[2] = config.Groups.Compile()
	w.groups.options, w.groups.mirror, w.groups.client = &s.options, config.Name, w.client
	w.groups.known = map[source.Group]bool{}
	return w, errors.Join(errs[:]...)
}

func (w *worker) start(ctx context.Context) {
	ctx, w.cancel = context.WithCancel(ctx)
	w.running.Go(func() { w.route(ctx) })
	w.running.Go(func() { w.crossCheck(ctx) })
	w.running.Go(func() { w.groups.run(ctx) })
}

func (w *worker) stop() {
	w.cancel()
	w.running.Wait()
}

// fetcherKey names one of the connections to a broker of the source.
type fetcherKey struct {
	address    string
	connection int
}

// route assigns the partitions to the fetchers of their source's leaders.
func (w *worker) route(ctx context.Context) {
	cluster, fetchers := w.client.Cluster(), map[fetcherKey]*fetcher{}
	defer cluster.Close()
	for {
		partitions := w.partitions()
		w.locate(ctx, cluster, partitions)
		byLeader, interval := map[string][]*partition{}, maxRefreshInterval
		for _, p := range partitions {
			p.mu.Lock()
			if p.route == nil {
				interval = unroutedInterval
			} else {
				byLeader[p.route.Address] = append(byLeader[p.route.Address], p)
			}
			p.mu.Unlock()
		}
		w.assign(ctx, fetchers, byLeader, cluster.RoundTrip())
		if !sleep(ctx, minRefreshInterval) {
			break
		}
		select {
		case <-ctx.Done():
		case <-w.refresh:
		case <-time.After(interval):
		}
	}
	for _, p := range w.partitions() {
		p.reroute(w.service.now(), nil, nil)
		p.connection = 0 // The next worker starts after these fetchers have ended.
	}
}

// assign starts and stops fetchers. It assumes that all brokers have the same round trip.
func (w *worker) assign(
	ctx context.Context, fetchers map[fetcherKey]*fetcher, byLeader map[string][]*partition, roundTrip time.Duration,
) {
	window := newWindow(roundTrip, w.pace.bytesPerSecond,
		w.client.MaxFetchBytes(), w.client.MaxDistantFetchBytes(), w.client.MemoryPerBroker())
	unused := maps.Clone(fetchers)
	for address, led := range byLeader {
		groups := window.spread(led)
		for connection, partitions := range groups {
			key := fetcherKey{address, connection}
			if delete(unused, key); fetchers[key] == nil {
				fetchers[key] = startFetcher(ctx, w, address)
			}
			fetchers[key].assign(partitions, window.split(len(groups)))
		}
	}
	for key, f := range unused {
		f.cancel()
		delete(fetchers, key)
	}
}

// partitions returns those that need the source.
func (w *worker) partitions() []*partition {
	all, _ := w.service.current()
	return slices.DeleteFunc(slices.Collect(maps.Values(all)), func(p *partition) bool {
		return p.link.Mirror != w.config.Name || p.link.State == mirrorlink.Closing
	})
}

// locate updates the routes. Those that work outlast a failure of the request.
func (w *worker) locate(ctx context.Context, cluster *source.Cluster, partitions []*partition) {
	if len(partitions) == 0 {
		return
	}
	m, problem := metadataOf(ctx, cluster, partitions)
	now, outdated := w.service.now(), false
	for _, p := range partitions {
		if problem == nil {
			if next, why := routeOf(m, p.topic, p.id.Index, p.link); p.outdated(next, cluster.Addresses()) {
				outdated = true
			} else {
				p.reroute(now, next, why)
			}
		} else if ctx.Err() == nil {
			p.respond(nil, func() { p.copier.OnError(now, problem) })
		}
	}
	if outdated {
		cluster.Rotate()
		loop.Wake(w.refresh)
	}
}

func metadataOf(ctx context.Context, cluster *source.Cluster, partitions []*partition) (source.Metadata, *nodeapi.MirrorProblem) {
	topics := map[string]bool{}
	for _, p := range partitions {
		topics[p.topic] = true
	}
	return cluster.Metadata(ctx, slices.Sorted(maps.Keys(topics)), func(topic string) bool { return topics[topic] })
}

func routeOf(m source.Metadata, name string, index int32, link mirrorlink.Link) (*route, *nodeapi.MirrorProblem) {
	topic, problem := pinnedTopic(m, name, link)
	switch {
	case problem != nil:
		return nil, problem
	case int(index) >= len(topic.Partitions):
		return nil, nodeapi.Problemf(nodeapi.MirrorMissing, "the source's topic has only %d partitions", len(topic.Partitions))
	case topic.Partitions[index].Address == "":
		return nil, nodeapi.Problemf(nodeapi.MirrorUnreachable, "the partition has no leader in the source")
	}
	return &route{topic.Partitions[index], topic.ID}, nil
}

// pinnedTopic returns the source's topic, if it is still the one to which the link refers.
func pinnedTopic(m source.Metadata, name string, link mirrorlink.Link) (source.Topic, *nodeapi.MirrorProblem) {
	const remedy = "spec.resync discards the records that differ, and a forced promotion keeps them"
	switch topic, listed := m.Topics[name]; {
	case link.SourceCluster != "" && m.ClusterID != link.SourceCluster:
		return topic, nodeapi.Problemf(nodeapi.MirrorRecreated, "the source is another cluster than the one from which the topic was copied; %s", remedy)
	case !listed || topic.Problem != nil && topic.Problem.Reason == nodeapi.MirrorMissing:
		return topic, nodeapi.Problemf(nodeapi.MirrorMissing, "the source no longer has the topic; delete it here too, or keep it with a forced promotion")
	case topic.Problem == nil && !link.SourceTopic.IsZero() && topic.ID != link.SourceTopic:
		return topic, nodeapi.Problemf(nodeapi.MirrorRecreated, "the source's topic was deleted and created again; %s", remedy)
	default:
		return topic, topic.Problem
	}
}

// pacer limits the bytes per second that a worker's fetchers receive together.
type pacer struct {
	bytesPerSecond int64 // 0 means no limit

	mu   sync.Mutex
	next time.Time
}

// delay returns how long to wait after receiving so many bytes. An idle second can be made up for.
func (p *pacer) delay(now time.Time, bytes int) time.Duration {
	if p.bytesPerSecond == 0 || bytes == 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if earliest := now.Add(-time.Second); p.next.Before(earliest) {
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(int64(bytes) * int64(time.Second) / p.bytesPerSecond))
	return p.next.Sub(now)
}
