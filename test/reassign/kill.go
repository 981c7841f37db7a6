package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/devcluster"
)

// killRound moves both partitions to nodes that are drawn, and kills somebody each time: in the middle of the idle one's
// move, which then ends as in KAFKA-1097, and at a moment that is drawn around the busy one's, its start and end included.
func (p *proof) killRound(ctx context.Context, n int, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 1))
	now := int32s(p.watch.partition(idle).Replicas)
	replicas := drawNodes(random, func(drawn []int32) bool { return len(without(drawn, now)) > 0 && len(without(now, drawn)) > 0 })
	victim := drawVictim(random, slices.Concat(now, replicas))
	p.Say("round %d of %d: %s goes from %v to %v; %s is killed in the middle", n, p.kills, idle, now, replicas, victim)
	if err := p.moveIdle(ctx, replicas, func(ctx context.Context) error { return p.kill(ctx, victim) }); err != nil {
		return err
	}

	now = int32s(p.watch.partition(busy).Replicas)
	replicas = drawNodes(random, func(drawn []int32) bool { return !slices.Equal(sorted(drawn), sorted(now)) })
	victim = drawVictim(random, slices.Concat(now, replicas))
	after := time.Duration(random.Int64N(int64(300 * time.Millisecond)))
	p.Say("round %d of %d: %s goes from %v to %v; %s is killed after %v", n, p.kills, busy, now, replicas, victim, after.Round(time.Millisecond))
	return p.move(ctx, busy, replicas, func(ctx context.Context) error {
		if err := p.Wait(ctx, after); err != nil {
			return err
		}
		return p.kill(ctx, victim)
	})
}

// kill ends a process by SIGKILL. Of a data node it waits until the next one serves.
func (p *proof) kill(ctx context.Context, victim string) error {
	before, _ := p.watch.now()
	killedAt, _ := before.Position()
	// Killed in the round before, it may not run again yet.
	err := p.Eventually(ctx, 30*time.Second, func(context.Context) error {
		_, err := localkube.Signal(p.Dir, victim, localkube.Kill)
		return err
	})
	if err != nil {
		return fmt.Errorf("kill %s: %w", victim, err)
	}
	p.killed++
	return p.Eventually(ctx, 60*time.Second, func(context.Context) error {
		image, _ := p.watch.now()
		for b := range image.Brokers() { // a broker epoch is the offset of its registration
			if devcluster.SamplePod(int32(b.ID)) == victim && (ident.Offset(b.Epoch) <= killedAt || !b.Active()) {
				return fmt.Errorf("%s is not back", victim)
			}
		}
		return nil
	})
}

// drawVictim returns one of the data nodes that are concerned, a voter, or the operator.
func drawVictim(random *rand.Rand, concerned []int32) string {
	switch x := random.IntN(10); {
	case x < 7:
		return devcluster.SamplePod(concerned[random.IntN(len(concerned))])
	case x < 9:
		return devcluster.SamplePod(voterNodes[random.IntN(len(voterNodes))])
	}
	return "operator"
}

// drawNodes returns one to three data nodes that fit.
func drawNodes(random *rand.Rand, fit func([]int32) bool) []int32 {
	for {
		all := slices.Clone(dataNodes)
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		if drawn := all[:1+random.IntN(3)]; fit(drawn) {
			return drawn
		}
	}
}
