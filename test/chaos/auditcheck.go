package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	eventsv1 "k8s.io/api/events/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/internal/rawlog"
)

// auditReport is what comparing the objects with the metadata showed.
type auditReport struct {
	Changes int // committed of the Partitions
	States  int // that the objects showed
	Events  int
	// Delays are from a commit to an object that shows it, or what came after it, where the operator and the quorum that
	// it follows were not hit, and where the object was not to be written seldom since a replica flaps.
	Delays []delay
	Held   int // changes left out for flapping
	Errors []error
}

func (r *auditReport) add(format string, args ...any) {
	r.Errors = append(r.Errors, fmt.Errorf(format, args...))
}

// delay is one of them.
type delay struct {
	took time.Duration
	at   time.Time // of the commit
	what string
}

func (d delay) String() string {
	return fmt.Sprintf("%v at %s: %s", d.took.Round(time.Millisecond), d.at.Format(time.TimeOnly), d.what)
}

// slowest are the delays above a percentage of all, and the one just there, the slowest first.
func (r *auditReport) slowest(percent int) []delay {
	sorted := slices.SortedFunc(slices.Values(r.Delays), func(a, b delay) int { return cmp.Compare(b.took, a.took) })
	return sorted[:min(len(sorted), len(sorted)-(len(sorted)*percent+99)/100+1)]
}

// p99 of the delays.
func (r *auditReport) p99() time.Duration {
	slowest := r.slowest(99)
	if len(slowest) == 0 {
		return 0
	}
	return slowest[len(slowest)-1].took
}

func (r *auditReport) String() string {
	text := fmt.Sprintf("%d committed changes, %d states on the objects, %d events; delay p99 %v over %d changes with the operator and its quorum undisturbed, %d more were held back for flapping; %d violations",
		r.Changes, r.States, r.Events, r.p99().Round(time.Millisecond), len(r.Delays), r.Held, len(r.Errors))
	for _, d := range r.slowest(99) {
		text += fmt.Sprintf("\n    slowest: %v", d)
	}
	return text
}

// history are all states of the partitions, by what the metadata log on a voter's disk tells up to an offset.
type committedHistory map[ident.TopicPartition][]committed

type committed struct {
	state
	offset ident.Offset
}

// readHistory replays a metadata log, one record after the other.
func readHistory(dir string, upTo ident.Offset) (committedHistory, error) {
	log, err := rawlog.ReadDir(dir, 0)
	if err != nil {
		return nil, err
	}
	history, loader := committedHistory{}, metadata.NewLoader(metadata.Empty(), -1)
	for _, raw := range log {
		if ident.Offset(raw.Next-1) > upTo {
			return history, nil
		}
		b, err := metadata.ReadBatch(raw.Raw)
		if err == nil {
			err = history.replay(loader, b)
		}
		if err != nil {
			return nil, fmt.Errorf("offset %d in %s: %w", raw.Base, dir, err)
		}
	}
	if loader.NextOffset() <= upTo {
		return nil, fmt.Errorf("the metadata log in %s ends at offset %d, committed was %d", dir, loader.NextOffset(), upTo)
	}
	return history, nil
}

// replay takes each record of a batch by itself, so that no state is passed over.
func (h committedHistory) replay(loader *metadata.Loader, b metadata.Batch) error {
	if len(b.Records) == 0 {
		return loader.Load(b)
	}
	for i := range b.Records {
		one := b
		one.BaseOffset, one.LastOffset = b.BaseOffset+ident.Offset(i), b.BaseOffset+ident.Offset(i)
		one.Records = b.Records[i : i+1]
		if err := loader.Load(one); err != nil {
			return err
		}
		delta, image := loader.Publish()
		for _, of := range delta.ChangedPartitions() {
			if p, ok := image.Partition(of); ok {
				h[of] = append(h[of], committed{committedState(p), one.BaseOffset})
			}
		}
	}
	return nil
}

// compare checks the objects against what was committed.
func (a *audit) compare(history committedHistory) *auditReport {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := &auditReport{}
	if a.failed != nil {
		r.Errors = append(r.Errors, a.failed)
	}
	for _, name := range slices.Sorted(maps.Keys(a.objects)) {
		states, changes := a.objects[name], history[a.of[name]]
		r.States += len(states)
		r.Changes += len(changes)
		byEpoch := map[int32]committed{}
		for _, c := range changes {
			byEpoch[c.partitionEpoch] = c
		}
		for i, s := range states {
			switch c, ok := byEpoch[s.partitionEpoch]; {
			case !ok:
				r.add("Partition %s showed %v, which was never committed", name, s.state)
			case !c.same(s.state):
				r.add("Partition %s showed %v, committed was %v", name, s.state, c.state)
			}
			if i == 0 {
				continue
			}
			if before := states[i-1]; s.leaderEpoch < before.leaderEpoch || s.partitionEpoch < before.partitionEpoch || s.asOf < before.asOf {
				r.add("Partition %s went back from %v as of %d to %v as of %d", name, before.state, before.asOf, s.state, s.asOf)
			}
		}
		if len(changes) == 0 || len(states) == 0 {
			r.add("Partition %s: %d changes are committed, %d states were seen", name, len(changes), len(states))
			continue
		}
		if last := states[len(states)-1]; !last.same(changes[len(changes)-1].state) {
			r.add("Partition %s shows %v in the end, committed is %v", name, last.state, changes[len(changes)-1].state)
		}
		a.delays(r, name, changes, states)
	}
	return r
}

// delays adds how long an object took to show changes. The mutex is held.
func (a *audit) delays(r *auditReport, name string, changes []committed, states []shown) {
	for n, c := range changes {
		i, _ := slices.BinarySearchFunc(a.seen, c.offset, func(p position, offset ident.Offset) int { return int(p.offset - offset) })
		if i == len(a.seen) {
			continue
		}
		at := a.seen[i].at
		if at.Before(states[0].at) {
			continue // before the watch
		}
		if slices.ContainsFunc(a.disturbing, func(h hit) bool { return at.After(h.from) && at.Before(h.until) }) {
			continue
		}
		j := slices.IndexFunc(states, func(s shown) bool { return s.partitionEpoch >= c.partitionEpoch })
		switch {
		case j < 0:
		case n > 0 && changes[n-1].leaderEpoch == c.leaderEpoch && (states[j].flapping || states[max(0, j-1)].flapping):
			r.Held++
		default:
			r.Delays = append(r.Delays, delay{max(0, states[j].at.Sub(at)), at, fmt.Sprintf("%s, %v", name, c.state)})
		}
	}
}

// eventsPerChange bounds the events of Partitions: a change may move the leader, the ISR and the min ISR at once.
const eventsPerChange, eventsBesides = 4, 10

// finish compares, once the objects and the metadata stand still.
func (c *chaos) finishAudit(ctx context.Context) (*auditReport, error) {
	defer c.audit.stop()
	var position ident.Offset
	err := c.Eventually(ctx, 60*time.Second, func(context.Context) error {
		image, err := c.audit.current()
		if err != nil {
			return err
		}
		position, _ = image.Position()
		c.audit.mu.Lock()
		defer c.audit.mu.Unlock()
		for name, states := range c.audit.objects {
			p, ok := image.Partition(c.audit.of[name])
			if !ok {
				return fmt.Errorf("there is no partition of %s", name)
			}
			if now := states[len(states)-1]; !now.same(committedState(p)) {
				return fmt.Errorf("object %s shows %v, committed is %v", name, now.state, committedState(p))
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	leader, known := c.audit.quorumLeader()
	if !known {
		return nil, errors.New("the quorum has no leader in the end")
	}
	dir, err := c.MetadataDir(ctx, devcluster.SamplePod(int32(leader)))
	if err != nil {
		return nil, err
	}
	history, err := readHistory(dir, position)
	if err != nil {
		return nil, err
	}
	report := c.audit.compare(history)
	events, err := c.Events(ctx)
	if err != nil {
		return nil, err
	}
	report.Events = partitionEvents(events)
	if most := eventsPerChange*report.Changes + eventsBesides; report.Events > most {
		report.add("%d events tell of %d changes, at most %d would be in order", report.Events, report.Changes, most)
	}
	return report, nil
}

func partitionEvents(events []eventsv1.Event) (n int) {
	for i := range events {
		if events[i].Regarding.Kind == hwv1alpha1.KindPartition {
			n++
		}
	}
	return n
}
