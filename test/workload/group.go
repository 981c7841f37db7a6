package workload

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Protocol is a group protocol, named as in the client config group.protocol.
type Protocol string

// The group protocols.
const (
	ClassicProtocol  Protocol = "classic"
	ConsumerProtocol Protocol = "consumer" // KIP-848
)

// Member describes a member of a consumer group.
type Member struct {
	Group, Topic string
	Protocol     Protocol
}

// Options configures a client as the member. It commits only explicitly, and starts at the log start without an offset.
func (m Member) Options() []kgo.Opt {
	options := []kgo.Opt{
		kgo.ConsumerGroup(m.Group), kgo.ConsumeTopics(m.Topic), kgo.DisableAutoCommit(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}
	if m.Protocol == ConsumerProtocol {
		options = append(options, kgo.ServerSideBalancer())
	}
	return options
}

// Consume joins the group, reads a topic of 1 partition up to the offset to, commits that and leaves. It fails unless the
// group resumes at the offset from and skips nothing.
func (m Member) Consume(ctx context.Context, seeds []string, from, to int64) ([]*kgo.Record, error) {
	return m.ConsumeWith(ctx, from, to, kgo.SeedBrokers(seeds...))
}

// ConsumeWith is Consume for a client with the given options, which must include the seed brokers.
func (m Member) ConsumeWith(ctx context.Context, from, to int64, options ...kgo.Opt) ([]*kgo.Record, error) {
	if from >= to {
		return nil, fmt.Errorf("there are no records from offset %d to %d", from, to)
	}
	client, err := kgo.NewClient(append(append(m.Options(), options...), kgo.AlwaysRetryEOF(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var records []*kgo.Record
	var lastErr error
	for next := from; next < to; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("group %s read up to offset %d of %d: %w", m.Group, next, to, errors.Join(ctx.Err(), lastErr))
		}
		lastErr = fetches.Err()
		for _, r := range fetches.Records() {
			if r.Offset != next && r.Offset != from { // a member that rejoins starts again at the committed offset
				return nil, fmt.Errorf("group %s received offset %d, want %d", m.Group, r.Offset, next)
			}
			records, next = append(records[:r.Offset-from], r), r.Offset+1
		}
	}
	records = records[:to-from]
	for {
		err := client.CommitRecords(ctx, records[len(records)-1])
		if err == nil {
			return records, nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("commit offset %d of group %s: %w", to, m.Group, err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// LagSeries is the name and labels of the group's lag in the topic, as the coordinator exports it.
func (m Member) LagSeries() string {
	return fmt.Sprintf("highwater_group_lag_records{group=%q,topic=%q}", m.Group, m.Topic)
}
