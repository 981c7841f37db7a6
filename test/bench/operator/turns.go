package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
)

const (
	// turnTime is short compared with a garbage collection in the API server, so that both sides share each of them.
	turnTime = 250 * time.Millisecond
	// settleTime without a status ends the operator's turn. Writes that are still in flight then are counted as late.
	settleTime = 100 * time.Millisecond
)

// cost is what one side needed for its writes, in seconds.
type cost struct{ time, serverCPU float64 }

func (c *cost) add(turn cost) {
	c.time += turn.time
	c.serverCPU += turn.serverCPU
}

// compareWithBareClient times a mass change in which the operator and the bare client take turns. A shared machine's speed
// drifts by more than the bound's margin within a minute, so 2 consecutive phases could not be compared.
func (b *bench) compareWithBareClient(ctx context.Context, healthy, degraded snapshot) error {
	if err := errors.Join(b.awaitHealthy(ctx, b.results.partitions), b.stopOperator()); err != nil {
		return err
	}
	cycle, err := b.copyPartitions(ctx, healthy, degraded)
	if err != nil {
		return err
	}
	b.operatorSpec.Args = append(b.operatorSpec.Args, "--watch-namespaces="+strings.Join([]string{large, neighbor, frozen}, ","))
	if err := b.startOperator(ctx); err != nil {
		return err
	}
	if err := errors.Join(b.awaitReconciliations(ctx), pause(ctx, quietTime)); err != nil {
		return err
	}
	operator, killed, before := b.meter(b.operatorSpec.Name), time.Now(), b.statuses.updatesOf(large).n
	if err := b.kill(large, timedBroker); err != nil {
		return err
	}
	fenced := func(c commit) bool { return committedHealth(c.image).fenced > 0 }
	if err := await(ctx, "the broker's fencing", func() bool { return slices.ContainsFunc(b.metadata.since(killed), fenced) }); err != nil {
		return err
	}
	if err := b.takeTurns(ctx, b.metadata.since(killed)[0].at, before, cycle); err != nil {
		return err
	}
	b.results.operatorCPU, err = operator.seconds()
	return err
}

// takeTurns continues until every status agrees with the metadata. The operator's first turn starts at the commit.
// before is the number of updates of the Partitions until then.
func (b *bench) takeTurns(ctx context.Context, committed time.Time, before int, cycle []statusPatch) error {
	operator, err := b.process(b.operatorSpec.Name)
	if err != nil {
		return err
	}
	defer operator.Signal(syscall.SIGCONT) //nolint:errcheck // it fails only if the operator has ended
	r, sent := &b.results, 0
	for began := committed; time.Since(committed) < patience; began = time.Now() {
		own, done, err := b.operatorTurn(ctx, operator, began)
		if err != nil {
			return err
		}
		written := b.statuses.updatesOf(large).n - before
		bare, err := b.bareTurn(ctx, wrapAround(cycle, sent, written-sent))
		if err != nil {
			return err
		}
		r.lateWrites += float64(b.statuses.updatesOf(large).n - before - written)
		r.operator.add(own)
		r.bare.add(bare)
		if sent = written; done {
			r.timedWrites = float64(sent)
			b.logf("took turns with the bare client for %d statuses each", sent)
			return nil
		}
	}
	return fmt.Errorf("the statuses do not agree with the metadata after %s", patience)
}

// operatorTurn resumes the operator and suspends it again. The turn includes the writes that are then in flight.
func (b *bench) operatorTurn(ctx context.Context, operator procs.Ref, began time.Time) (spent cost, done bool, err error) {
	server := b.meter("kube-apiserver")
	if err := errors.Join(operator.Signal(syscall.SIGCONT), pause(ctx, time.Until(began.Add(turnTime))), operator.Signal(syscall.SIGSTOP)); err != nil {
		return spent, false, err
	}
	ended := time.Now()
	for {
		if err := pause(ctx, time.Until(ended.Add(settleTime))); err != nil {
			return spent, false, err
		}
		last := b.statuses.updatesOf(large).last
		if !last.After(ended) {
			break
		}
		ended = last
	}
	image := b.metadata.Image()
	done = b.statuses.all(large, func(p seenPartition) bool { return agrees(image, p.object) })
	if last := b.statuses.updatesOf(large).last; done && last.After(began) {
		ended = last
	}
	spent.time = ended.Sub(began).Seconds()
	spent.serverCPU, err = server.seconds()
	return spent, done, err
}

// bareTurn lasts, like the operator's, until the watch has delivered its last write, and is followed by the same rest.
func (b *bench) bareTurn(ctx context.Context, patches []statusPatch) (spent cost, err error) {
	if len(patches) == 0 {
		return spent, nil
	}
	server, began, want := b.meter("kube-apiserver"), time.Now(), b.statuses.updatesOf(copies).n+len(patches)
	if err := errors.Join(b.bare.send(ctx, patches), pause(ctx, settleTime)); err != nil {
		return spent, err
	}
	if err := await(ctx, "the bare client's patches", func() bool { return b.statuses.updatesOf(copies).n >= want }); err != nil {
		return spent, err
	}
	spent.time = b.statuses.updatesOf(copies).last.Sub(began).Seconds()
	spent.serverCPU, err = server.seconds()
	return spent, err
}

// wrapAround returns n elements of a cycle, after skipping some.
func wrapAround[T any](cycle []T, skip, n int) (part []T) {
	for i := range n {
		part = append(part, cycle[(skip+i)%len(cycle)])
	}
	return part
}
