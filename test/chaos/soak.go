package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/devcluster"
)

// soakWorkload is one use of the cluster during the soak test. Its memory must not grow with the length of the run, nor
// may what it stores in the cluster. It reports violations to the recorder.
type soakWorkload interface {
	// run applies the load until ctx ends.
	run(ctx context.Context)
	// settle makes the final checks. The cluster has recovered, and run is still running.
	settle(ctx context.Context) error
	// String summarizes what was done, after run has returned.
	String() string
}

// soakWorkloads are created in this order, before any of them runs. To cover a new feature, add its workload here and
// its manifests to test/chaos/soak.
var soakWorkloads = []func(context.Context, *soak) (soakWorkload, error){
	newLogs, newGroupChurn, newTopicChurn, newSoakPipelines, newSoakMirror, newSoakQueue, newStatusChecker,
}

// soak is the mode of the chaos test that can run for hours.
type soak struct {
	*chaos
	partitions []topicPartition // of the manifests
	workloads  []soakWorkload
}

func (s *soak) run(ctx context.Context) error {
	if err := s.connect(ctx); err != nil {
		return err
	}
	defer s.audit.stop()
	for _, create := range soakWorkloads {
		w, err := create(ctx, s)
		if err != nil {
			return err
		}
		s.workloads = append(s.workloads, w)
	}
	loading, stopLoad := context.WithCancel(ctx)
	defer stopLoad()
	for _, w := range s.workloads {
		s.clients.running.Go(func() { w.run(loading) })
	}
	usage, err := s.startUsage(ctx)
	if err != nil {
		return err
	}
	err = s.playPhases(ctx)
	usage.stop()
	if err == nil {
		err = s.playStatusFaults(ctx)
	}
	for i, k := range []kind{longStoreOutage, volumeReplacement} {
		if err == nil {
			err = s.round(ctx, len(statusKinds)+1+i, step{kind: k, seed: s.seed + uint64(i), hold: 5 * time.Second})
		}
	}
	if err == nil {
		err = s.recovers(ctx)
	}
	for _, w := range s.workloads {
		if err == nil {
			err = w.settle(ctx)
		}
	}
	err = errors.Join(err, s.heal(ctx))
	stopLoad()
	s.clients.running.Wait()
	return s.report(err, usage)
}

// connect finds the partitions of the manifests, and creates the clients and the audit.
func (s *soak) connect(ctx context.Context) (err error) {
	var topics hwv1alpha1.TopicList
	if err := s.Client.List(ctx, &topics); err != nil {
		return err
	}
	names := []string{ordersTopic}
	s.partitions = partitionsOf(ordersTopic, ordersPartitions)
	for _, t := range topics.Items {
		names, s.partitions = append(names, t.Name), append(s.partitions, partitionsOf(t.Name, int(t.Spec.Partitions))...)
	}
	// The seeds are pod names, because a rolling update changes every address.
	var seeds []string
	for _, pod := range s.dataPods {
		seeds = append(seeds, net.JoinHostPort(pod, "9092"))
	}
	if s.clients, err = newClients(seeds, s.seed, newRecorder()); err != nil {
		return err
	}
	s.clients.resolve = func(ctx context.Context, seed string) (string, error) {
		pod, _, _ := strings.Cut(seed, ":")
		return s.remote.PodAddress(ctx, devcluster.Namespace, pod, "external")
	}
	s.background = &background{chaos: s.chaos, random: rand.New(rand.NewPCG(s.seed, 3)), movable: s.partitions}
	if s.audit, err = s.startAudit(ctx, false, names...); err != nil {
		return err
	}
	return s.whole(ctx, "at the start")
}

// newRandom returns a generator for one goroutine. Only the constructors of workloads may call it.
func (s *soak) newRandom() *rand.Rand { return rand.New(rand.NewPCG(s.clients.random.Uint64(), 0)) }

// playPhases injects the faults. A restart hides a process's leaks, so only the first quarter of the run may end any
// process. The rest is 2 phases in each of which only one broker and one voter are killed: every process lives for at
// least 3/8 of the run, and sees its peers restart meanwhile.
func (s *soak) playPhases(ctx context.Context) error {
	if err := s.Wait(ctx, 5*time.Second); err != nil {
		return err
	}
	if err := s.keepAll(ctx); err != nil {
		return err
	}
	defer s.background.start(ctx)()
	s.Say("phase 1 of 3: faults may end any process")
	if err := s.play(ctx, newSchedule(s.seed, s.chosen), s.duration/4); err != nil {
		return err
	}
	sparing := slices.DeleteFunc(slices.Clone(s.chosen), func(k kind) bool { return k.killsAny })
	if len(sparing) == 0 {
		sparing = []kind{{name: "no fault", play: (*player).hold}}
	}
	for i := range 2 {
		s.mortal = []string{s.dataPods[i], s.voterPods[i]}
		s.Say("phase %d of 3: faults may end only %s", i+2, strings.Join(s.mortal, " and "))
		if err := s.play(ctx, newSchedule(s.seed+uint64(i)+1, sparing), s.duration*3/8); err != nil {
			return err
		}
	}
	return nil
}

func (s *soak) playStatusFaults(ctx context.Context) error {
	s.Say("faults for the status checker")
	for i, k := range statusKinds {
		if err := s.round(ctx, i+1, step{kind: k, seed: s.seed, hold: 2 * time.Second}); err != nil {
			return fmt.Errorf("%s: %w", k.name, err)
		}
	}
	return nil
}

// report prints the results and adds their failures to err. A run without failures that was too short to show whether
// resources level off returns ErrNotRun.
func (s *soak) report(err error, usage *usage) error {
	err = errors.Join(err, s.reportFaults(), s.background.moved(), s.clients.record.complaints())
	for _, w := range s.workloads {
		fmt.Printf("  %s\n", w)
	}
	err = errors.Join(err, s.clients.record.pipelines.judge())
	r := &s.clients.record.streamed
	fmt.Printf("  history: %d records sent, %d acknowledged, %d read by consumers, %d by groups and %d from replicas\n"+
		"           %d latest offsets, %d offset commits acknowledged, %d offsets fetched\n  violations: %d\n",
		r.Sent, r.Acked, r.Read, r.GroupRead, r.Drained, r.Probes, r.Commits, r.OffsetFetches, r.Bad())
	for _, kind := range slices.Sorted(maps.Keys(r.Violations)) {
		fmt.Printf("    %s %d\n", kind, r.Violations[kind])
	}
	if r.Bad() > 0 {
		err = errors.Join(err, fmt.Errorf("%d violations, such as\n  %s", r.Bad(), strings.Join(r.Examples, "\n  ")))
	}
	if slices.Contains([]int{r.Acked, r.Read, r.GroupRead, r.Drained, r.Probes, r.Commits, r.OffsetFetches}, 0) {
		err = errors.Join(err, errors.New("the history proves nothing, because one of its counts is 0"))
	}
	levelErr := usage.report()
	if err != nil && errors.Is(levelErr, devcluster.ErrNotRun) {
		fmt.Printf("  %v\n", levelErr)
		return err // wrapping ErrNotRun would turn the failure into exit code 3
	}
	return errors.Join(err, levelErr)
}
