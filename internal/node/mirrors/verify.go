package mirrors

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// One call of Verify reads verifyBytes of each side at a time, and returns after about verifyTime.
const verifyBytes, verifyTime = 1 << 20, 2 * time.Second

// verifyWait lets a tiered source load the records from its bucket. Any other responds immediately.
const verifyWait = 5 * time.Second

// verifyPatience is how long Verify waits for the source's quota. It ends before the plugin's request times out.
const verifyPatience = 20 * time.Second

// Verify compares a partition that this broker leads with its source, from an offset on. The topic may have been promoted.
func (s *Service) Verify(ctx context.Context, name string, index int32, from ident.Offset) (v nodeapi.MirrorVerification) {
	_, workers := s.current()
	image := s.options.Replicas.Image()
	link := mirrorlink.Of(image, name)
	w := workers[link.Mirror]
	topic, exists := image.Topic(name)
	if w == nil || !exists {
		return nodeapi.MirrorVerification{Problem: nodeapi.Problemf(nodeapi.MirrorPending, "broker %d has no Mirror for the topic", s.options.NodeID)}
	}
	replica, code := s.options.Replicas.Hosted(topic, index)
	if code != nil {
		return nodeapi.MirrorVerification{Problem: nodeapi.Problemf(nodeapi.MirrorPending, "broker %d has no replica of the partition", s.options.NodeID)}
	}
	cluster := w.client.Cluster()
	defer cluster.Close()
	m, problem := cluster.Metadata(ctx, []string{name}, func(topic string) bool { return topic == name })
	var leader *route
	if problem == nil {
		leader, problem = routeOf(m, name, index, link)
	}
	if problem == nil {
		conn := w.client.Conn(leader.Address)
		defer conn.Close()
		v.Next = from
		problem = w.verify(ctx, &v, replica, conn, source.Partition{Topic: name, TopicID: leader.topicID, Index: index, LeaderEpoch: leader.Epoch, MaxBytes: verifyBytes})
	}
	v.Problem = problem
	return v
}

func (w *worker) verify(ctx context.Context, v *nodeapi.MirrorVerification, replica *replicas.Replica, conn *source.Conn, remote source.Partition) *nodeapi.MirrorProblem {
	// The copy's start follows the source's, so a later reading could be beyond it although nothing is missing.
	earlierStart, _, _, err := replica.Bounds(ident.UnknownEpoch)
	if err != nil {
		return nodeapi.Problemf(nodeapi.MirrorLocalError, "%v", err)
	}
	starts, ends, problem := source.ListBounds(ctx, conn, []source.Partition{remote})
	if problem != nil {
		return problem
	}
	start, end, problem := starts[0].Offset, ends[0].Offset, source.ReadProblem(cmp.Or(starts[0].Code, ends[0].Code))
	localStart, committed, _, err := replica.Bounds(ident.UnknownEpoch)
	v.Next, v.End, v.SourceEnd, v.HighWatermark = max(v.Next, start, localStart), min(end, committed), end, committed
	if problem == nil {
		v.MissingHead = mirror.MissingHead(earlierStart, start, end)
	}
	link := mirrorlink.Of(w.service.options.Replicas.Image(), remote.Topic)
	compacted := replica.ProduceRules().RequireKeys || link.Compaction.Enabled
	for deadline := time.Now().Add(verifyTime); err == nil && problem == nil && v.Next < v.End && !v.Differs && time.Now().Before(deadline); {
		var local []byte
		if local, _, err = replica.Read(nil, ident.UnknownEpoch, v.Next, verifyBytes); err != nil {
			break
		}
		remote.Offset = v.Next
		received, code := 0, int16(0)
		problem = fetchToVerify(ctx, conn, remote, func(_ int, p *kmsg.FetchResponseTopicPartition) {
			if code = p.ErrorCode; code == 0 {
				received, err = len(p.RecordBatches), mirror.Verify(v, local, p.RecordBatches, compacted, w.service.options.Replicas.DecompressionJob(ctx))
			}
		})
		if problem = cmp.Or(problem, source.ReadProblem(code)); err == nil && problem == nil && v.Next == remote.Offset && !v.Differs {
			problem = nodeapi.Problemf(nodeapi.MirrorInvalid, "one side returned no batch at offset %d", v.Next)
		}
		sleep(ctx, w.pace.delay(time.Now(), received))
	}
	switch {
	case errors.Is(err, mirror.ErrInvalid):
		return nodeapi.Problemf(nodeapi.MirrorInvalid, "%v", err)
	case err != nil:
		return nodeapi.Problemf(nodeapi.MirrorLocalError, "%v", err)
	}
	return problem
}

// fetchToVerify calls use once, or returns a problem. It repeats a throttled fetch.
func fetchToVerify(ctx context.Context, conn *source.Conn, remote source.Partition, use func(int, *kmsg.FetchResponseTopicPartition)) *nodeapi.MirrorProblem {
	for deadline := time.Now().Add(verifyPatience); ; {
		throttle, problem := source.Fetch(ctx, conn, []source.Partition{remote}, verifyBytes, verifyWait, use)
		if throttle == 0 {
			return problem
		}
		if throttle > time.Until(deadline) || !sleep(ctx, throttle) {
			return nodeapi.Problemf(nodeapi.MirrorUnreachable, "the source throttles the fetch for too long; raise its quota for the Mirror, or try again later")
		}
	}
}
