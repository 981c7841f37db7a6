package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// acceptAck is the default of --ack, with --count.
const acceptAck = "accept"

// acks has the values of --ack.
var acks = map[string]struct {
	status kgo.AckStatus
	effect string
}{
	acceptAck: {kgo.AckAccept, "Printed records are accepted: the group's applications will not receive them."},
	"release": {kgo.AckRelease, "The printed record is released: it stays in the queue, unless it has no attempt left."},
	"reject":  {kgo.AckReject, "Printed records are rejected: the queue lists them as dead letters."},
}

const (
	// queueFetchRecords limits the records that lose a delivery attempt if the output fails.
	queueFetchRecords = 100
	// queueFetchWait is short, because the client fetches from one broker at a time.
	queueFetchWait = 100 * time.Millisecond
)

// queueMember prints records as the client receives them, not as they are polled. Each has used a delivery attempt by
// then, and the client may fetch once more as a poll returns, or complete a fetch as it leaves the group.
type queueMember struct {
	// fetched is set once the member has an assignment and a leader has responded.
	fetched atomic.Bool

	mu sync.Mutex
	*consumer
	// pause prevents further fetches.
	pause            func()
	printErr, ackErr error
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered. No other fetch starts until it returns.
func (m *queueMember) OnFetchRecordBuffered(record *kgo.Record) { record.Ack(m.deliver(record)) }

// deliver prints a record, and returns its acknowledgement.
func (m *queueMember) deliver(record *kgo.Record) kgo.AckStatus {
	m.mu.Lock()
	defer m.mu.Unlock()
	var printed []*kgo.Record
	if m.printErr == nil {
		printed, m.printErr = m.print([]*kgo.Record{record})
	}
	if m.printErr != nil || m.satisfied() {
		m.pause()
	}
	if len(printed) == 0 {
		return kgo.AckRelease
	}
	return acks[m.ack].status
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (m *queueMember) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.ShareFetch.Int16() && err == nil {
		m.fetched.Store(true)
	}
}

func (m *queueMember) acknowledged(_ *kgo.Client, results kgo.ShareAckResults) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ackErr = cmp.Or(m.ackErr, results.Error())
}

// finished reports whether the output has ended.
func (m *queueMember) finished() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.printErr != nil || m.satisfied()
}

// consumeQueue joins the share group and prints what the leaders deliver.
func (c *consumer) consumeQueue(ctx context.Context) error {
	if err := c.checkQueue(ctx); err != nil {
		return err
	}
	signal.Ignore(syscall.SIGPIPE) // A closed pipe must not end the process before it has acknowledged and left.
	perFetch := int32(queueFetchRecords)
	if c.count != unset {
		perFetch = 1 // The client cannot lower it for the last fetch.
	}
	m := &queueMember{consumer: c}
	client, err := c.topic.newClient(ctx,
		kgo.ConsumeTopics(c.topic.name), kgo.ShareGroup(c.queue), kgo.ShareMaxRecords(perFetch), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxBytes(1<<20), kgo.FetchMaxWait(queueFetchWait), kgo.KeepRetryableFetchErrors(),
		kgo.WithHooks(m), kgo.ShareAckCallback(m.acknowledged))
	if err != nil {
		return err
	}
	defer client.Close()
	m.pause = func() { client.PauseFetchTopics(c.topic.name) } // Nothing is fetched before the first poll.
	err = m.drive(ctx, client)
	final, cancel := c.topic.session.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	if err = cmp.Or(m.leave(final, client), err); err == nil && !m.finished() {
		c.reportRemaining(final)
	}
	return err
}

// checkQueue rejects what the client would retry without end, and says what consuming does to the group.
func (c *consumer) checkQueue(ctx context.Context) error {
	t := c.topic
	if _, err := t.partitions(ctx, unset); err != nil {
		return err
	}
	ctx, cancel := t.session.WithTimeout(ctx)
	defer cancel()
	if err := t.cluster.CheckQueues(ctx, t.client); err != nil {
		return err
	}
	group, exists, err := c.findGroup(ctx)
	if err != nil {
		return err
	}
	if !exists {
		fmt.Fprintf(t.session.ErrOut,
			"Share group %q was not found. Joining creates it, and it receives only new records unless its share.auto.offset.reset is set.\n", c.queue)
	} else if group.State != emptyGroup {
		fmt.Fprintf(t.session.ErrOut, "Share group %q has members, and this command takes partitions from them.\n", c.queue)
	}
	fmt.Fprintln(t.session.ErrOut, acks[c.ack].effect)
	return nil
}

// drive polls, which makes the client fetch. Without --follow, it ends when the leaders have no records for one poll.
func (m *queueMember) drive(ctx context.Context, client *kgo.Client) error {
	joining, cancel := m.topic.session.WithTimeout(ctx)
	defer cancel()
	for idleSince := time.Now(); !m.finished(); {
		joined := m.fetched.Load()
		records, err := m.poll(ctx, client)
		switch {
		case err != nil:
			return err
		case !m.fetched.Load() && errors.Is(joining.Err(), context.DeadlineExceeded):
			return fmt.Errorf("no partition was read for share group %q: %w\n%s", m.queue, joining.Err(), m.topic.statusHint())
		case !joined || len(records) > 0:
			idleSince = time.Now()
		case !m.follow && time.Since(idleSince) >= stallInterval:
			return nil
		}
	}
	return nil
}

// leave returns once the brokers have stored the acknowledgements, or with the reason why they have not.
func (m *queueMember) leave(ctx context.Context, client *kgo.Client) error {
	_ = client.FlushAcks(ctx)         // Only this one retries. The next reports a timeout.
	_ = client.LeaveGroupContext(ctx) // The group removes a member that could not leave after its session timeout.
	flushErr := client.FlushAcks(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := cmp.Or(m.ackErr, flushErr); err != nil {
		return fmt.Errorf("%s records in share group %q: %w; printed records may be delivered again", m.ack, m.queue, err)
	}
	return m.printErr
}

// reportRemaining distinguishes an empty queue from one whose records this member cannot get.
func (c *consumer) reportRemaining(ctx context.Context) {
	t := c.topic
	described, _ := t.admin.DescribeShareGroupOffsets(ctx, c.queue) // The result is empty after a failure.
	if message := remainingText(described[c.queue].Offsets[t.name]); message != "" {
		fmt.Fprintf(t.session.ErrOut, "%s For details, run: %s\n",
			message, session.Text(t.session.Suggest("queues", c.queue)))
	}
}

func remainingText(partitions map[int32]kadm.ShareOffset) string {
	lag, known := int64(0), len(partitions) > 0
	for _, p := range partitions {
		lag, known = lag+max(p.Lag, 0), known && p.Lag >= 0
	}
	switch {
	case lag > 0:
		return fmt.Sprintf("The queue still has a lag of %d; those records are for other members, or unavailable.", lag)
	case !known:
		return "The queue may have more records: its lag is unknown."
	}
	return ""
}
