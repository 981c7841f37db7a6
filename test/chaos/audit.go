package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

// state is what is committed of a partition, or what its object shows.
type state struct {
	leader, leaderEpoch, partitionEpoch int32
	assignment, isr                     []int32
	elr, adding, removing               []int32
}

func (s state) same(o state) bool {
	return s.leader == o.leader && s.leaderEpoch == o.leaderEpoch && s.partitionEpoch == o.partitionEpoch &&
		slices.Equal(s.assignment, o.assignment) && sameNodes(s.isr, o.isr) && sameNodes(s.elr, o.elr) &&
		sameNodes(s.adding, o.adding) && sameNodes(s.removing, o.removing)
}

func sameNodes(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

func (s state) String() string {
	return fmt.Sprintf("leader %d, leader epoch %d, partition epoch %d, replicas %v, ISR %v, ELR %v, adding %v, removing %v", s.leader, s.leaderEpoch, s.partitionEpoch,
		s.assignment, s.isr, s.elr, s.adding, s.removing)
}

func committedState(p *metadata.Partition) state {
	numbers := func(ids []ident.NodeID) (out []int32) {
		for _, id := range ids {
			out = append(out, int32(id))
		}
		return out
	}
	return state{
		int32(p.Leader), int32(p.LeaderEpoch), p.PartitionEpoch, numbers(p.Replicas), numbers(p.ISR), numbers(p.ELR), numbers(p.Adding), numbers(p.Removing),
	}
}

// shown is a state of a Partition as a watch told it.
type shown struct {
	state
	at   time.Time
	asOf int64
	// flapping: some replica leaves the ISR again and again, so that changes of the ISR alone are written every half
	// minute.
	flapping bool
}

// audit follows the committed metadata and the Partitions, apart from each other, and compares them in the end.
type audit struct {
	observer *workload.Follower
	client   client.WithWatch
	topics   []string // whose data must survive the faults
	cancel   context.CancelFunc
	running  sync.WaitGroup

	// recording keeps what finishAudit compares, which grows with the length of the run.
	recording bool
	causes    oracle.Causes
	shrinks   oracle.Shrinks

	mu         sync.Mutex
	seen       []position         // of the committed metadata
	objects    map[string][]shown // by name
	of         map[string]ident.TopicPartition
	ended      []string // processes that nobody killed
	disturbing []hit
	failed     error
}

// position is when the committed metadata reached an offset.
type position struct {
	offset ident.Offset
	at     time.Time
}

// hit is for how long the operator, or the quorum that it follows, may have been away.
type hit struct{ from, until time.Time }

// startAudit begins to follow the metadata and the pods.
func (c *chaos) startAudit(ctx context.Context, recording bool, topics ...string) (*audit, error) {
	a := &audit{topics: topics, recording: recording, objects: map[string][]shown{}, of: map[string]ident.TopicPartition{}}
	var err error
	if a.client, err = c.NewClient(); err != nil {
		return nil, err
	}
	viewer, err := c.Viewer(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return nil, err
	}
	ctx, a.cancel = context.WithCancel(ctx)
	config := viewer.Observer()
	config.OnStep = a.step
	a.observer, err = workload.Follow(ctx, config)
	if err != nil {
		return nil, err
	}
	follow := func(what string, run func(context.Context) error) {
		a.running.Go(func() {
			if err := run(ctx); ctx.Err() == nil {
				a.fail(fmt.Errorf("the %s can't be followed: %w", what, err))
			}
		})
	}
	follow("pods", a.watchPods)
	if recording {
		follow("Partitions", a.watch)
	}
	return a, nil
}

// watchPods notes containers that ended and were not killed: a node must not end by itself, but on a disk that is not its.
func (a *audit) watchPods(ctx context.Context) error {
	return devcluster.Watch(ctx, a.client, &corev1.PodList{}, func(pod *corev1.Pod, _ bool) error {
		if pod.Spec.RestartPolicy == corev1.RestartPolicyNever { // It only tests a new volume.
			return nil
		}
		if pod.DeletionTimestamp != nil {
			a.causes.Begin(pod.Name, hwv1alpha1.ReasonNodeShuttingDown)(time.Now())
		}
		for _, s := range pod.Status.ContainerStatuses {
			for _, ended := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
				if stopped := ended != nil && ended.ExitCode == 0 && pod.DeletionTimestamp != nil; !stopped {
					a.noteEnd(pod.Name, ended)
				}
			}
		}
		return nil
	})
}

// killedCode is the exit code of a process that SIGKILL ended.
const killedCode = 128 + 9

func (a *audit) noteEnd(pod string, ended *corev1.ContainerStateTerminated) {
	if ended == nil || ended.ExitCode == killedCode || strings.HasPrefix(ended.Message, "VolumeLost") {
		return
	}
	what := fmt.Sprintf("%s ended by itself at %s with code %d: %s", pod, ended.FinishedAt.Format(time.TimeOnly), ended.ExitCode, ended.Message)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.ended, what) {
		a.ended = append(a.ended, what)
	}
}

// endedByThemselves is what nobody killed.
func (a *audit) endedByThemselves() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.ended)
}

func (a *audit) stop() {
	a.cancel()
	a.observer.Stop()
	a.running.Wait()
}

func (a *audit) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = errors.Join(a.failed, err)
}

func (a *audit) step(s observer.Step) {
	if !a.recording {
		return
	}
	a.judgeExits(s)
	offset, _ := s.New.Position()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.seen = append(a.seen, position{offset, time.Now()})
}

// watch notes what the Partitions show.
func (a *audit) watch(ctx context.Context) error {
	return devcluster.Watch(ctx, a.client, &hwv1alpha1.PartitionList{}, func(p *hwv1alpha1.Partition, deleted bool) error {
		if deleted {
			return errors.New("a Partition was deleted")
		}
		a.note(p, time.Now())
		return nil
	})
}

func (a *audit) note(p *hwv1alpha1.Partition, now time.Time) {
	s := p.Status
	if s.PartitionEpoch == nil || s.Leader == nil || s.LeaderEpoch == nil || s.AsOf == nil {
		return
	}
	next := shown{state{*s.Leader, *s.LeaderEpoch, *s.PartitionEpoch, s.Assignment, s.ISR, s.ELR, s.Adding, s.Removing}, now, s.AsOf.Offset,
		slices.ContainsFunc(s.Replicas, func(r hwv1alpha1.ReplicaStatus) bool { return r.Flapping != nil })}
	topic, err := ident.ParseUUID(s.TopicID)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		a.failed = errors.Join(a.failed, fmt.Errorf("object %s has the topic id %q: %w", p.Name, s.TopicID, err))
		return
	}
	a.of[p.Name] = ident.TopicPartition{Topic: topic, Index: p.Spec.Index}
	have := a.objects[p.Name]
	if n := len(have); n == 0 || !have[n-1].same(next.state) || have[n-1].asOf != next.asOf || have[n-1].flapping != next.flapping {
		a.objects[p.Name] = append(have, next)
	}
}

// disturbed notes that the operator, or the quorum that it follows, is hit just now. What was committed a moment ago may
// not have been written yet.
func (a *audit) disturbed(felt time.Duration) {
	now := time.Now()
	a.causes.Begin(oracle.AnyPod, unresponsive...)(now.Add(felt)) // A new registration may erase the real cause meanwhile.
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.recording {
		a.disturbing = slices.DeleteFunc(a.disturbing, func(h hit) bool { return h.until.Before(now) })
	}
	a.disturbing = append(a.disturbing, hit{now.Add(-2 * time.Second), now.Add(felt)})
}

// isDisturbed reports whether the operator may be unable to follow the metadata now.
func (a *audit) isDisturbed(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.disturbing, func(h hit) bool { return now.Before(h.until) })
}

// quorumLeader is who leads the quorum.
func (a *audit) quorumLeader() (ident.NodeID, bool) {
	s := a.observer.State()
	return s.Leader, s.Status == observer.Connected && s.Leader != ident.NoNode
}

// current is the committed metadata, when somebody can say what that is now.
func (a *audit) current() (*metadata.Image, error) {
	a.mu.Lock()
	failed := errors.Join(a.failed, a.observer.State().Err)
	a.mu.Unlock()
	if failed != nil {
		return nil, failed
	}
	if s := a.observer.State(); s.Status != observer.Connected {
		return nil, fmt.Errorf("the quorum is %s: %s", s.Status, s.Tried())
	}
	return a.observer.Image(), nil
}

// createdTopics are the lasting topics that no manifest declares.
var createdTopics = append([]string{coordinatortopic.Offsets, coordinatortopic.Transactions, jobsTopic, deadJobsTopic, ballastTopic},
	pipelineTopics...)

// watchedTopics returns the topics whose data must survive the faults.
func (a *audit) watchedTopics(image *metadata.Image) []string {
	return slices.Concat(a.topics, slices.DeleteFunc(slices.Clone(createdTopics), func(name string) bool {
		_, exists := image.Topic(name)
		return !exists
	}))
}

// whole is nil when by the committed metadata every node serves and every replica of the topics is in sync, with nothing
// under way.
func (a *audit) whole(nodes int) error {
	image, err := a.current()
	if err != nil {
		return err
	}
	active := 0
	for b := range image.Brokers() {
		if b.Active() {
			active++
		}
	}
	if active != nodes {
		return fmt.Errorf("%d of %d nodes are unfenced", active, nodes)
	}
	for _, name := range a.watchedTopics(image) {
		topic, ok := image.Topic(name)
		if !ok {
			return fmt.Errorf("there is no topic %s", name)
		}
		for index, p := range topic.Partitions() {
			if p.Leader == ident.NoNode || len(p.ISR) != len(p.Replicas) || p.Reassigning() {
				return fmt.Errorf("%s-%d has %v", name, index, committedState(p))
			}
		}
	}
	return nil
}

// brokerEpoch is the epoch under which a pod's node is registered.
func (a *audit) brokerEpoch(pod string) (int64, error) {
	image, err := a.current()
	if err != nil {
		return 0, err
	}
	for b := range image.Brokers() {
		if devcluster.SamplePod(int32(b.ID)) == pod {
			return b.Epoch, nil
		}
	}
	return 0, fmt.Errorf("%s is not registered", pod)
}

// isOut is nil when by the committed metadata a pod's node neither leads nor is in sync anywhere.
func (a *audit) isOut(pod string) error {
	image, err := a.current()
	if err != nil {
		return err
	}
	for _, name := range a.watchedTopics(image) {
		topic, ok := image.Topic(name)
		if !ok {
			return fmt.Errorf("there is no topic %s", name)
		}
		for index, p := range topic.Partitions() {
			for _, id := range append(slices.Clone(p.ISR), p.Leader) {
				if devcluster.SamplePod(int32(id)) == pod {
					return fmt.Errorf("%s, whose disk is gone, counts in %s-%d: %v", pod, name, index, committedState(p))
				}
			}
		}
	}
	return nil
}
