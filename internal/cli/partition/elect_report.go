package partition

import (
	"errors"
	"fmt"
	"io"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ElectionReport is the output of the elect command.
type ElectionReport struct {
	Topic string `json:"topic"`
	Index int32  `json:"index"`
	// Candidates is ordered from best to worst.
	Candidates []hwv1alpha1.CandidateStatus `json:"candidates"`
	// Broker is the chosen candidate, or -1.
	Broker   int32    `json:"broker"`
	Elected  bool     `json:"elected"`
	Warnings []string `json:"warnings,omitempty"`
	// Tiered means that the new leader continues at the end of the bucket, so that it loses fewer offsets than it lacks if
	// some of them were uploaded.
	Tiered bool `json:"tiered,omitempty"`

	// obstacle is why no candidate was chosen.
	obstacle error
}

func (r *ElectionReport) key() partitionstate.Key {
	return partitionstate.Key{Topic: r.Topic, Index: r.Index}
}

// compareCandidates chooses the wanted broker of a leaderless partition, or else the best.
func compareCandidates(o *observed, wanted *int32) *ElectionReport {
	topic, _ := o.image.Topic(o.state.Topic)
	p, _ := topic.Partition(o.state.Index)
	r := &ElectionReport{Topic: o.state.Topic, Index: o.state.Index, Broker: -1, Tiered: o.tiered()}
	r.Candidates = cluster.Candidates(o.image, p, func(b *metadata.Broker) *nodeapi.Replica {
		if view := viewOf(o.views, int32(b.ID)); view != nil && view.TopicID == topic.ID {
			return view
		}
		return nil
	})
	var live, unreported, offline []int32
	for _, c := range r.Candidates {
		switch c.State {
		case hwv1alpha1.CandidateOffline:
			offline = append(offline, c.ID)
		case hwv1alpha1.CandidateUnreported:
			live, unreported = append(live, c.ID), append(unreported, c.ID)
			if err := o.views[c.ID].Err; err != nil {
				r.Warnings = append(r.Warnings, fmt.Sprintf("The log on broker %d cannot be read: %v.", c.ID, err))
			}
		default:
			live = append(live, c.ID)
		}
	}
	switch {
	case len(live) == 0:
		r.obstacle = fmt.Errorf("no replica is on an active broker; restore %s", session.Brokers(offline, "or"))
	case wanted != nil && slices.Contains(offline, *wanted):
		r.obstacle = session.Usagef("--broker=%d is offline; restore it, or choose %s", *wanted, session.Brokers(live, "or"))
	case wanted != nil && !slices.Contains(live, *wanted):
		r.obstacle = session.Usagef("--broker=%d has no replica of the partition; choose %s", *wanted, session.Brokers(live, "or"))
	case wanted != nil:
		r.Broker = *wanted
	case len(unreported) > 0 && len(live) > 1:
		r.obstacle = errors.New("the best candidate is unknown, because not every active broker has reported its log; try again, or choose one with --broker")
	default:
		r.Broker = live[0]
	}
	if r.obstacle == nil {
		r.warn(o, slices.Concat(unreported, offline))
	}
	return r
}

// warn describes the loss of the chosen candidate. unknown lists the brokers whose logs could not be compared.
func (r *ElectionReport) warn(o *observed, unknown []int32) {
	add := func(format string, args ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...)) }
	chosen := r.Candidates[slices.IndexFunc(r.Candidates, func(c hwv1alpha1.CandidateStatus) bool { return c.ID == r.Broker })]
	unlessUploaded := ""
	if r.Tiered {
		unlessUploaded = " Those that were uploaded are kept."
		add("The partition is tiered. Broker %d continues at the end of the bucket if that is further, and serves no clients until the object store responds.", r.Broker)
	}
	if lost := chosen.MinLostOffsets; lost != nil && *lost > 0 {
		add("Electing broker %d discards %s that another active broker has.%s", r.Broker, session.Count(*lost, "offset"), unlessUploaded)
	}
	if chosen.CorruptOffsets > 0 {
		add("Broker %d cannot serve %s.", r.Broker, session.Count(chosen.CorruptOffsets, "corrupt offset"))
	}
	if len(unknown) > 0 {
		add("The log on %s could not be compared. Any records that broker %d lacks are permanently lost, even if they were acknowledged.%s",
			session.Brokers(unknown, "and"), r.Broker, unlessUploaded)
	}
	complete := slices.DeleteFunc(slices.Concat(o.state.ISR, o.state.ELR), func(id int32) bool {
		return slices.Contains(o.state.Corrupt, id) || o.brokerState(id) == hwv1alpha1.NodeUnfenced // it would lead if it had its volume
	})
	if len(complete) > 0 {
		add("To lose nothing, restore %s with its volume instead.", session.Brokers(complete, "or"))
	} else {
		add("No replica is known to have all committed records.")
	}
}

func (r *ElectionReport) render(w io.Writer) {
	session.Field(w, "Partition", r.key().String())
	if r.Broker >= 0 {
		session.Field(w, "Candidate", fmt.Sprint("broker ", r.Broker))
	}
	fmt.Fprintln(w)
	table := session.NewTable(w, "BROKER", "STATE", "LAST-EPOCH", "LOG-END", "WOULD-LOSE")
	for _, c := range r.Candidates {
		switch {
		case c.State != hwv1alpha1.CandidateReported:
			table.Row(c.ID, c.State, session.None, session.None, session.None)
		case *c.MinLostOffsets == 0: // "at least 0" would look safe
			table.Row(c.ID, c.State, *c.LastEpoch, *c.LogEndOffset, "unknown")
		case r.Tiered:
			table.Row(c.ID, c.State, *c.LastEpoch, *c.LogEndOffset, "at least "+session.Count(*c.MinLostOffsets, "offset")+", unless uploaded")
		default:
			table.Row(c.ID, c.State, *c.LastEpoch, *c.LogEndOffset, "at least "+session.Count(*c.MinLostOffsets, "offset"))
		}
	}
	table.Flush()
	session.Section(w, "Warnings", r.Warnings)
}
