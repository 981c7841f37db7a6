package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// fetchBytes keeps a fetch small enough to cross the API server within the client's request timeout.
const fetchBytes = 4 << 20

func (o *consumeOptions) fetchOptions() []kgo.Opt {
	return []kgo.Opt{kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxWait(time.Second), kgo.KeepRetryableFetchErrors(), kgo.FetchIsolationLevel(o.isolationLevel())}
}

func (o *consumeOptions) isolationLevel() kgo.IsolationLevel {
	if o.isolation == readCommitted {
		return kgo.ReadCommitted()
	}
	return kgo.ReadUncommitted()
}

type consumer struct {
	*consumeOptions
	topic   *topic
	printed int64
}

func (c *consumer) satisfied() bool { return c.count != unset && c.printed >= c.count }

// poll waits up to stallInterval for records.
func (c *consumer) poll(ctx context.Context, client *kgo.Client) ([]*kgo.Record, error) {
	bounded, cancel := context.WithTimeout(ctx, stallInterval)
	defer cancel()
	fetches := client.PollFetches(bounded)
	if fetches.NumRecords() == 0 {
		if err := c.topic.cluster.CheckLogin(ctx); err != nil {
			return nil, err
		}
	}
	for _, failure := range fetches.Errors() {
		switch err := failure.Err; {
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		case session.DeniedResource(err) != "":
			return nil, err
		case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
			// The topic was deleted, or a broker's metadata is behind.
			if _, err := c.topic.partitions(ctx, unset); err != nil {
				return nil, err
			}
		case kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage):
		case errors.Is(err, kerr.InconsistentGroupProtocol), errors.Is(err, kerr.InvalidGroupID), errors.Is(err, kerr.GroupIDNotFound):
			_, _, otherKind := c.findGroup(ctx)
			return nil, cmp.Or(otherKind, fmt.Errorf("join group %q: %w", c.groupID(), err))
		case c.queue != "" && errors.As(err, new(*kgo.ErrGroupSession)) && errors.As(err, new(*kerr.Error)):
			return nil, fmt.Errorf("join share group %q: %w", c.queue, err)
		case errors.As(err, new(*kgo.ErrGroupSession)), errors.As(err, new(*kgo.ErrDataLoss)):
			fmt.Fprintln(c.topic.session.ErrOut, "warning:", session.Text(err.Error())) // The client recovers from these.
		default:
			return nil, fmt.Errorf("read %s-%d: %w", c.topic.name, failure.Partition, err)
		}
	}
	return fetches.Records(), ctx.Err()
}

// emptyGroup is the state of a group without members.
const emptyGroup = "Empty"

// findGroup looks up the group of --group or --queue, and fails if it is of the other kind. The list may be partial, in
// which case the coordinator still rejects what does not suit the group.
func (c *consumer) findGroup(ctx context.Context) (group kadm.ListedGroup, found bool, err error) {
	ctx, cancel := c.topic.session.WithTimeout(ctx)
	defer cancel()
	listed, _ := c.topic.admin.ListGroups(ctx)
	group, found = listed[c.groupID()]
	switch shares := group.GroupType == session.ShareGroupType; {
	case found && shares && c.queue == "":
		err = fmt.Errorf("group %q is a share group; use --queue instead of --group", c.group)
	case found && !shares && c.queue != "":
		err = fmt.Errorf("group %q is a consumer group; use --group instead of --queue", c.queue)
	}
	return group, found, err
}

// print prints as many of records as --count allows, and returns those.
func (c *consumer) print(records []*kgo.Record) ([]*kgo.Record, error) {
	if c.count != unset {
		records = records[:min(int64(len(records)), c.count-c.printed)]
	}
	if err := c.printer.print(records); err != nil {
		return nil, err
	}
	c.printed += int64(len(records))
	return records, nil
}

// consumeAsMember joins the group and prints what it is assigned.
func (c *consumer) consumeAsMember(ctx context.Context) error {
	if _, err := c.topic.partitions(ctx, unset); err != nil {
		return err
	}
	options := []kgo.Opt{
		kgo.ConsumeTopics(c.topic.name), kgo.ConsumerGroup(c.group), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.AutoCommitMarks(), kgo.AutoCommitInterval(time.Second),
		// The defaults of the Java client and of librdkafka have one of these in common with this list.
		kgo.Balancers(kgo.CooperativeStickyBalancer(), kgo.RangeBalancer(), kgo.RoundRobinBalancer()),
	}
	if c.groupProtocol == consumerProtocol {
		options = append(options, kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
	}
	client, err := c.topic.newClient(ctx, append(options, c.fetchOptions()...)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for err == nil && !c.satisfied() {
		var records []*kgo.Record
		if records, err = c.poll(ctx, client); err == nil {
			records, err = c.print(records)
			client.MarkCommitRecords(records...)
		}
	}
	final, cancel := c.topic.session.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	commitErr := c.commitFailure(client.CommitMarkedOffsets(final))
	_ = client.LeaveGroupContext(final) // The group removes a member that could not leave after its session timeout.
	return cmp.Or(commitErr, err)
}

func (c *consumer) commitFailure(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("commit the offsets of group %q: %w; the group will receive the printed records again", c.group, err)
}
