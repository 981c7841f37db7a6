package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/storeproxy"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/test/devcluster"
)

// slowStore lets most requests end just within relay.Timeout, and some after it.
var slowStore = storeproxy.Delay{Median: 800 * time.Millisecond, P99: 1200 * time.Millisecond}

// steadilySlowStore lets no request fail, so only the delay of the records reveals it.
var steadilySlowStore = storeproxy.Delay{Median: 850 * time.Millisecond, P99: 850 * time.Millisecond}

// storeKinds justify no exit from an ISR. Only relayed objects are lost or corrupted, because a tiered record has no other copy.
var storeKinds = []kind{
	storeKind("store-hangs", storeproxy.Behaviour{Fault: storeproxy.Hangs, WholeBucket: true}),
	storeKind("store-hangs-on-reads", storeproxy.Behaviour{Fault: storeproxy.HangsOnReads, WholeBucket: true}),
	storeKind("store-slow", storeproxy.Behaviour{Write: slowStore, Read: slowStore, WholeBucket: true}),
	storeKind("store-steadily-slow", storeproxy.Behaviour{Write: steadilySlowStore, Read: steadilySlowStore, WholeBucket: true}),
	storeKind("store-loses", storeproxy.Behaviour{Fault: storeproxy.LosesObjects}),
	storeKind("store-corrupts", storeproxy.Behaviour{Fault: storeproxy.CorruptsReads}),
}

func storeKind(name string, behaviour storeproxy.Behaviour) kind {
	return kind{name: name, announced: true, play: func(p *player) error { return p.failStore(behaviour) }}
}

// relayKinds replaces store-outage, which needs a directory as the bucket.
func relayKinds() []kind {
	others := slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.name == "store-outage" })
	return append(others, storeKinds...)
}

// failStore counts its time from the first relayed object that it hits, because earlier failures may have paused the relay.
func (p *player) failStore(behaviour storeproxy.Behaviour) error {
	s := p.relay.store
	if !s.failing.TryLock() {
		return fmt.Errorf("%w: the store has another fault", errSkipped)
	}
	defer s.failing.Unlock()
	end := p.audit.shrinks.BeginStoreFault(p.step.kind.name)
	defer func() { end(time.Now()) }()
	s.proxy.Set(behaviour)
	defer s.proxy.Set(storeproxy.S3)
	err := p.Eventually(p.ctx, resumeWithin, func(context.Context) error {
		if s.proxy.Hits() == 0 {
			return errors.New("it has hit no relayed object")
		}
		return nil
	})
	if err != nil && p.ctx.Err() == nil {
		// A broker that cannot check the store uploads nothing. The run fails unless a later attempt hits.
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	err = p.hold()
	p.note("hit %d uploads and downloads of relayed objects", s.proxy.Hits())
	if err == nil && p.relay.storeFailsAlone.Load() {
		err = p.relay.requireDirect(p.ctx)
	}
	return err
}

// requireDirect fails if producers still wait for the store. A broker that another fault restarts would try the relay again.
func (r *relayRun) requireDirect(ctx context.Context) error {
	before := r.traffic.bytes.Load()
	rest(ctx, 2*trafficInterval)
	if relayed := r.traffic.bytes.Load() - before; relayed > 0 {
		return fmt.Errorf("%d more bytes went through the faulty store", relayed)
	}
	return nil
}

// failStoreAlone plays each fault of the store before any other fault can explain an exit from an ISR. Each lasts longer than a
// leader needs to remove a follower that has stopped.
func (r *relayRun) failStoreAlone(ctx context.Context) error {
	const hold = relay.MinLagTime*3/2 + time.Second
	r.Say("faults of the store alone, which must suspend the relay and shrink no ISR")
	r.storeFailsAlone.Store(true)
	defer r.storeFailsAlone.Store(false)
	for i, k := range storeKinds {
		if !slices.ContainsFunc(r.chosen, func(chosen kind) bool { return chosen.name == k.name }) {
			continue
		}
		err := r.awaitRelaying(ctx)
		if err == nil {
			err = r.round(ctx, i+1, step{kind: k, hold: hold})
		}
		if err == nil && slices.Contains(r.missing(), k.name) {
			err = errors.New("it has hit no relayed object")
		}
		if err != nil {
			return fmt.Errorf("%s alone: %w", k.name, err)
		}
	}
	r.mu.Lock()
	clear(r.injected) // Each must occur again among the other faults.
	r.mu.Unlock()
	return r.awaitRelaying(ctx)
}

func (a *audit) judgeExits(s observer.Step) {
	for _, exit := range s.Delta.ISRExits() {
		if topic, exists := s.New.TopicByID(exit.Partition.Topic); exists {
			pod := devcluster.SamplePod(int32(exit.Replica))
			description := fmt.Sprintf("%s left the ISR of %s-%d (fenced: %t)", pod, topic.Name, exit.Partition.Index, exit.Fenced)
			a.shrinks.Observe(time.Now(), pod, description, &a.causes)
		}
	}
}
