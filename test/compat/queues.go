package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/test/workload"
)

// The brokers that the suites of share groups kill.
const leaderRole, coordinatorRole = "leader", "coordinator"

// queueClient is a variant of the driver Share.java.
type queueClient struct {
	mode string
	// rejects is set if it rejects the values that end in 7, and renews if it can renew a lock.
	rejects, renews bool
}

// queue is a topic, a share group of the same name, and its dead-letter topic.
type queue struct {
	*trial
	queueClient
	members []*process
	values  []string // produced so far
}

// enableQueues is the first step of a suite, and reports whether the others apply.
func (t *trial) enableQueues() bool {
	t.step("enable queues", func() error {
		if t.isKafka {
			return errNotApplicable
		}
		return t.await("share groups", func(ctx context.Context) error { return workload.EnableQueues(ctx, t.client) })
	})
	return !t.isKafka
}

func (c queueClient) run(t *trial) {
	q := &queue{trial: t, queueClient: c}
	if t.version = t.kafkaVersion(); t.jvm == "spring" {
		dir := t.installed[t.jvm]
		t.version = fmt.Sprintf("%s (Java client %s)", jarVersion(dir, "spring-kafka"), jarVersion(dir, "kafka-clients"))
	}
	if !t.enableQueues() {
		return
	}
	t.step("consume", func() error { return inOrder(q.create, q.join, q.join, q.awaitMembers, q.feed, q.awaitFinished) })
	if c.renews {
		t.step("renew", q.renew)
	}
	for _, role := range []string{leaderRole, coordinatorRole} {
		t.step(role+" failover", func() error {
			return inOrder(q.feed, q.feed, q.awaitBusy(len(q.accepted())), func() error {
				return t.withoutRole(role, t.name, t.name, func() error { return inOrder(q.feed, q.awaitFinished) })
			})
		})
	}
	t.step("resume", q.resume)
}

func (q *queue) deadLetters() string { return "dlq." + q.name }

func (q *queue) create() error {
	if _, err := q.admin.CreateTopic(q.ctx, partitions, int16(len(q.brokers)),
		map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, q.deadLetters()); err != nil {
		return err
	}
	err := workload.ConfigureGroup(q.ctx, q.client, q.name, "share.auto.offset.reset=earliest",
		"share.record.lock.duration.ms=15000", "errors.deadletterqueue.topic.name="+q.deadLetters(),
		"errors.deadletterqueue.copy.record.enable=true")
	return errors.Join(err, q.createTopic(q.name))
}

func (q *queue) join() error {
	member, err := q.start("member", q.java("Share", q.bootstrap(), q.name, q.name, q.mode)...)
	q.members = append(q.members, member)
	return err
}

func (q *queue) awaitMembers() error {
	return q.await("the members", func(ctx context.Context) error {
		described, err := q.admin.DescribeShareGroups(ctx, q.name)
		if got := len(described[q.name].Members); err == nil && got != len(q.members) {
			return fmt.Errorf("the group has %d of %d", got, len(q.members))
		}
		return err
	})
}

func (q *queue) feed() error {
	values := numbers(len(q.values), len(q.values)+batchSize)
	q.values = append(q.values, values...)
	return q.write(q.ctx, q.name, values)
}

func (q *queue) printed(prefix string) (lines []string) {
	for _, member := range q.members {
		lines = append(lines, member.lines(prefix)...)
	}
	return lines
}

func (q *queue) accepted() []string { return q.printed("record ") }

func (q *queue) awaitBusy(accepted int) func() error {
	return func() error {
		return q.await("a member to take the new records", func(context.Context) error {
			if len(q.accepted()) == accepted {
				return errors.New("none was accepted")
			}
			return nil
		})
	}
}

// split returns the values that the members accept, and those that they reject.
func (q *queue) split(values []string) (accepted, rejected []string) {
	for _, value := range values {
		if q.rejects && strings.HasSuffix(value, "7") {
			rejected = append(rejected, value)
		} else {
			accepted = append(accepted, value)
		}
	}
	return accepted, rejected
}

// awaitFinished checks that no record was lost on the group's way to the end of the topic.
func (q *queue) awaitFinished() error {
	accepted, rejected := q.split(q.values)
	return q.await("the group to finish all records", func(ctx context.Context) error {
		if err := containsAll(q.accepted(), accepted); err != nil {
			return err
		}
		if err := q.atEnd(ctx); err != nil {
			return err
		}
		letters, err := q.read(ctx, q.deadLetters())
		return errors.Join(err, containsExactly(slices.Compact(slices.Sorted(slices.Values(letters))), rejected))
	})
}

// atEnd checks that the suite's share group has finished its topic. It uses a new client, as fetchOffsets does.
func (t *trial) atEnd(ctx context.Context) error {
	client, err := t.connect()
	if err != nil {
		return err
	}
	defer client.Close()
	starts, err1 := workload.StartOffsets(ctx, client, t.name, t.name)
	end, err2 := t.endOffsets(ctx, t.name)
	if err = errors.Join(err1, err2); err == nil && (offsets{starts[0], starts[1], starts[2]}) != end {
		return fmt.Errorf("the start offsets are %v, and the end offsets %v", starts, end)
	}
	return err
}

func (q *queue) renew() error {
	q.values = append(q.values, "slow")
	if err := inOrder(func() error { return q.write(q.ctx, q.name, []string{"slow"}) }, q.awaitFinished); err != nil {
		return err
	}
	if counts := q.printed("slow delivery "); len(counts) < 2 || slices.Max(counts) != "1" {
		return fmt.Errorf("the renewed record had the delivery counts %v", counts)
	}
	return nil
}

func (q *queue) resume() error {
	for _, member := range q.members {
		if err := member.stop(); err != nil {
			return err
		}
	}
	q.members = nil
	err := inOrder(q.awaitMembers, q.feed, q.join, func() error { return q.await("the new member", q.atEnd) })
	accepted, _ := q.split(q.values[len(q.values)-batchSize:])
	return errors.Join(err, containsExactly(q.accepted(), accepted))
}

// withoutRole is withoutBroker for a share group's coordinator, or another broker that leads a partition of its topic.
func (t *trial) withoutRole(role, group, topic string, whileDown func() error) error {
	coordinator := t.admin.FindGroupCoordinators(t.ctx, group)[group]
	topics, err := t.admin.ListTopics(t.ctx, topic)
	if err = errors.Join(err, coordinator.Err, topics.Error()); err != nil {
		return err
	}
	if role == coordinatorRole {
		return t.withoutBroker(coordinator.NodeID, whileDown)
	}
	for _, p := range topics[topic].Partitions.Sorted() {
		if p.Leader != coordinator.NodeID {
			return t.withoutBroker(p.Leader, whileDown)
		}
	}
	return t.withoutBroker(coordinator.NodeID, whileDown) // it leads all partitions
}

func runShareTools(t *trial) {
	if t.version = t.kafkaVersion(); !t.enableQueues() {
		return
	}
	q := &queue{trial: t}
	step := func(name string, actions ...func() error) { t.step(name, func() error { return inOrder(actions...) }) }
	without := func(role string, actions ...func() error) func() error {
		return func() error { return t.withoutRole(role, t.name, t.name, func() error { return inOrder(actions...) }) }
	}
	groups, atEnd := "kafka-share-groups @ --group "+t.name, func() error { return t.await("the start offsets", t.atEnd) }
	consume := func(want []string) func() error {
		return func() error {
			output, err := t.execute("", t.toolCommand(fmt.Sprintf(
				"kafka-console-share-consumer @ --topic %s --group %[1]s --max-messages %d", t.name, len(want)))...)
			return errors.Join(err, containsExactly(strings.Fields(output), want), atEnd())
		}
	}
	step("kafka-console-share-consumer", q.create, q.feed, consume(numbers(0, batchSize)))
	step("kafka-share-groups --list, --describe --members", func() error {
		q.mode = "implicit"
		return inOrder(q.join, q.awaitMembers,
			t.tool("kafka-share-groups @ --list --state", t.name+`\s+Stable`),
			t.tool(groups+" --describe --members", t.name+`:\d,\d,\d`),
			func() error { return q.members[0].stop() })
	})
	// Each partition has a third of the records. A row has the partition, the start offset and the lag.
	step("--describe with a leader killed", q.feed, without(leaderRole,
		t.query(groups+" --describe", `(\s\d\s+20\s+20\s.*){3}`), consume(numbers(batchSize, 2*batchSize))))
	step("--reset-offsets with the coordinator killed", without(coordinatorRole, atEnd,
		t.tool(groups+" --reset-offsets --topic "+t.name+" --to-earliest --execute", `(\s\d\s+0\s.*){3}`),
		consume(numbers(0, 2*batchSize))))
	step("--delete-offsets, --delete",
		t.tool(groups+" --delete-offsets --topic "+t.name, t.name+`\s+Successful`),
		t.tool(groups+" --delete", "was successful"),
		t.tool("kafka-share-groups @ --list", `^\s*$`))
}

// runDisabledQueues checks that a client reports the missing feature, instead of retrying until a timeout.
func runDisabledQueues(t *trial) {
	t.version = t.kafkaVersion()
	t.check("Java share consumer fails fast", func() error {
		return t.awaitComplaint(t.java("Share", t.bootstrap(), t.name, t.name, "implicit"),
			"(?i)^UnsupportedVersionException: .*share group")
	})
}
