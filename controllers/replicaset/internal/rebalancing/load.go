package rebalancing

import (
	"context"
	"errors"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// A measurement is read once per interval. The brokers keep the window, so a new operator loses nothing.
type measurement struct {
	readAt time.Time
	// traffic is nil if it is unknown, and err is then the reason.
	traffic rebalance.TrafficTable
	err     error
	sizes   map[cluster.PartitionRef]moves.Size
	// assessed and planned keep the reconciliations of an interval from repeating the same searches.
	assessed, planned bool
	overload          *hwv1alpha1.OverloadStatus
}

// measure renews the measurement if that is due. It never waits for a broker that is known to be down.
func (o *operation) measure(ctx context.Context) {
	snap, m := o.Snapshot, &o.memory.measurement
	if !snap.Confirmed() {
		return
	}
	if slices.ContainsFunc(snap.BrokerIDs(), func(id int32) bool { return o.View.Health[id] != gate.Up }) {
		*m = measurement{err: errors.New("traffic is not measured while a broker is down")}
		return
	}
	interval := brokerconfig.TrafficWindowOf(snap.State.Image) / nodeapi.TrafficSamples
	if snap.Now.Sub(m.readAt) >= interval {
		*m = measurement{readAt: snap.Now}
		m.traffic, m.err = rebalance.CombineTraffic(snap.State.Image, snap.Maintenance.TrafficReports(ctx, snap.BrokerIDs()))
		o.measureSizes(ctx)
	}
	o.notes.RecheckAfter(interval - snap.Now.Sub(m.readAt))
}

// measureSizes completes a measurement. Without sizes, a copy would seem free.
func (o *operation) measureSizes(ctx context.Context) {
	m := &o.memory.measurement
	if m.traffic == nil {
		return
	}
	if m.sizes, m.err = o.sizes.Get(ctx, o.Snapshot); m.sizes == nil {
		m.traffic, m.err = nil, errors.New("a broker does not report the sizes of its partitions")
	}
}

// loadInput describes the measured cluster. A broker with a slow disk receives nothing. The coordinators' partitions
// stay, because a new leader interrupts their groups and transactions.
func (o *operation) loadInput(fixed func(gate.Replica) bool) rebalance.Cluster {
	snap, m := o.Snapshot, &o.memory.measurement
	wanted := snap.RS.BrokerIDs()
	receives := func(id int32) bool {
		_, slow := snap.Book.LeaderSlow(ident.NodeID(id))
		return !slow && slices.Contains(wanted, id)
	}
	c := moves.PlacementInput(snap, m.sizes, receives, func(r gate.Replica) bool { return topicname.IsInternal(r.Topic) || fixed(r) })
	m.traffic.Fill(snap.State.Image, c.Partitions)
	return c
}

// reportOverload updates the status, except during a rebalance, whose moves have yet to take effect.
func (o *operation) reportOverload() {
	m, status := &o.memory.measurement, o.status
	switch {
	case !o.Snapshot.Confirmed() || status.StartedAt != nil:
		m.assessed = false
	case m.traffic != nil:
		if !m.assessed {
			m.overload, m.assessed = o.findOverload(), true
		}
		status.Overload, status.TrafficUnknown = m.overload, ""
	case m.err != nil && o.spec.Automatic != nil:
		status.TrafficUnknown = m.err.Error()
	case m.err != nil: // Balanced follows the counts, so a script that waits for it does not wait for a window.
		status.Overload, status.TrafficUnknown = nil, ""
	}
}

func (o *operation) findOverload() *hwv1alpha1.OverloadStatus {
	var previous *rebalance.Overload
	if s := o.status.Overload; s != nil {
		previous = &rebalance.Overload{
			Broker: ident.NodeID(s.Broker), Volume: s.Volume, Percent: s.PercentOfMean, Partitions: s.Partitions,
			Unmovable: s.Reason == hwv1alpha1.ReasonNoMoveHelps,
		}
	}
	c, limits := o.loadInput(func(gate.Replica) bool { return false }), o.limits(o.spec.Automatic)
	found := rebalance.FindOverload(c, limits.BytesPerSecond, previous)
	if found == nil {
		return nil
	}
	reason := hwv1alpha1.ReasonBrokerOverloaded
	if found.Unmovable {
		reason = hwv1alpha1.ReasonNoMoveHelps
	} else if o.spec.Automatic != nil {
		if affordable, _ := rebalance.Relieve(c, limits, rebalance.Started{Volumes: found.Volume, Loads: !found.Volume}); len(affordable) == 0 {
			reason = hwv1alpha1.ReasonRebalanceBudgetSpent
		}
	}
	return &hwv1alpha1.OverloadStatus{
		Broker: int32(found.Broker), Volume: found.Volume, PercentOfMean: found.Percent, Partitions: found.Partitions, Reason: reason,
	}
}
