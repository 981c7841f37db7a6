package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// step is a column of a table of clients. T holds the state of the scenario.
type step[T any] struct {
	name string
	run  func(T) error
}

// quickStartSteps is the scenario that every client runs.
var quickStartSteps = []step[*quickStart]{
	{"create", (*quickStart).create},
	{"produce", (*quickStart).produce},
	{"subscribe", (*quickStart).subscribe},
	{"commit", (*quickStart).commit},
	{"join", (*quickStart).join},
	{"list", (*quickStart).list},
	{"describe", (*quickStart).describe},
	{"failover", (*quickStart).killCoordinator},
	{"resume", (*quickStart).resume},
	{"delete", (*quickStart).delete},
}

// batchSize is the number of records in a step; it is enough for hashed keys to reach every partition.
const batchSize = 60

type quickStart struct {
	*trial
	client       client
	topic, group string
	produced     int         // the records so far are the numbers below it
	members      [2]*process // the current members
}

func (c client) runQuickStart(t *trial) {
	q := &quickStart{trial: t, client: c, topic: t.name + "-topic", group: t.name + "-group"}
	for _, step := range quickStartSteps {
		if step.name == "failover" && c.extra != nil {
			t.step(c.extraName, func() error { return c.extra(q) })
		}
		t.step(step.name, func() error { return step.run(q) })
	}
}

// drive runs a command of the client's driver and returns the lines that it prints.
func (q *quickStart) drive(command string, args ...string) ([]string, error) {
	if slices.Contains(q.client.lacks, command) {
		return nil, errNotApplicable
	}
	output, err := q.execute("", slices.Concat(q.client.driver(q.trial), []string{command, q.bootstrap()}, args)...)
	return strings.Split(strings.TrimSpace(output), "\n"), err
}

func (q *quickStart) startMember(i int, options ...string) (err error) {
	name := memberName(i)
	if q.client.static {
		options = append(options, "group.instance.id="+name, "session.timeout.ms=600000") // longer than any restart
	}
	consume := []string{"consume", q.bootstrap(), q.topic, q.group}
	q.members[i], err = q.start(name, slices.Concat(q.client.driver(q.trial), consume, q.client.options, options)...)
	return err
}

// next returns the values of the next records.
func (q *quickStart) next(count int) []string {
	q.produced += count
	return numbers(q.produced-count, q.produced)
}

// received returns the records of all past and current members.
func (q *quickStart) received() (values []string) {
	for _, member := range q.processes {
		values = append(values, member.lines("record ")...)
	}
	return values
}

func (q *quickStart) awaitRecords() error {
	return q.await("the members to receive every record", func(context.Context) error {
		return containsAll(q.received(), numbers(0, q.produced))
	})
}

func (q *quickStart) identify() error {
	version, err := q.drive("version")
	if err == nil {
		q.version = version[0]
	}
	return err
}

func (q *quickStart) create() error {
	if err := q.identify(); err != nil {
		return err
	}
	_, err := q.drive("create", q.topic, strconv.Itoa(len(q.brokers)))
	if errors.Is(err, errNotApplicable) {
		if err := q.createTopic(q.topic); err != nil {
			return err
		}
	}
	if err != nil {
		return err
	}
	return q.awaitHealthy(q.topic)
}

func (q *quickStart) produce() error {
	values := q.next(batchSize)
	if _, err := q.drive("produce", q.topic, values[0], strconv.Itoa(q.produced)); err != nil {
		return err
	}
	return q.await("the records to be stored", func(ctx context.Context) error {
		stored, err := q.read(ctx, q.topic)
		return errors.Join(err, containsAll(stored, values))
	})
}

func (q *quickStart) subscribe() error {
	return inOrder(func() error { return q.startMember(0) }, q.awaitRecords)
}

func (q *quickStart) commit() error { return q.awaitCommit(q.group, q.topic) }

func (q *quickStart) join() error {
	return inOrder(func() error { return q.startMember(1) }, q.awaitSharing)
}

// awaitSharing writes 1 record per partition, repeatedly, until both members receive some and none is received twice.
func (q *quickStart) awaitSharing() error {
	var round []string
	return q.await("the members to share the partitions", func(ctx context.Context) error {
		if round == nil {
			round = q.next(partitions)
			if err := q.write(ctx, q.topic, round); err != nil {
				return err
			}
		}
		if err := containsAll(q.received(), numbers(0, q.produced)); err != nil {
			return err
		}
		var counts [2]int
		for i, member := range q.members {
			counts[i] = len(slices.DeleteFunc(member.lines("record "), func(value string) bool { return !slices.Contains(round, value) }))
		}
		round = nil
		if counts[0] == 0 || counts[1] == 0 || counts[0]+counts[1] != partitions {
			return fmt.Errorf("the members received %v of the last %d records", counts, partitions)
		}
		return nil
	})
}

func (q *quickStart) list() error {
	groups, err := q.drive("list")
	if err == nil && !slices.Contains(groups, q.group) {
		return fmt.Errorf("the groups %q do not include %s", groups, q.group)
	}
	return err
}

func (q *quickStart) describe() error {
	output, err := q.drive("describe", q.group)
	if err == nil && !slices.Contains(output, "2") {
		return fmt.Errorf("the group is described with %q members instead of 2", output)
	}
	return err
}

func (q *quickStart) killCoordinator() error {
	progress := func() error { return inOrder(q.awaitSharing, q.commit) }
	return inOrder(q.commit, func() error { return q.failover(q.group, progress) }, progress)
}

// resume replaces both members with a new one, which must receive exactly the records produced in between.
func (q *quickStart) resume() error {
	first := q.produced
	return inOrder(q.commit, q.leave(1), q.leave(0), q.produce, q.subscribe, q.commit, q.leave(0), func() error {
		return containsExactly(q.members[0].lines("record "), numbers(first, q.produced))
	})
}

func (q *quickStart) delete() error {
	if err := q.awaitGroup(q.group, "Empty"); err != nil {
		return err
	}
	if _, err := q.drive("delete", q.group); err != nil {
		return err
	}
	return q.awaitGroup(q.group, "")
}
