package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
)

// transactionsSuffix follows a client's name in the name of its transactional suite.
const transactionsSuffix = "-transactions"

// transactionSteps is the scenario that every transactional producer runs.
var transactionSteps = []step[*transactionTrial]{
	{"commit", (*transactionTrial).commitFirst},
	{"abort", (*transactionTrial).abortRecords},
	{"offsets", (*transactionTrial).sendOffsets},
	{"failover", (*transactionTrial).commitAfterFailover},
	{"fence", (*transactionTrial).fence},
	{"read_committed", (*transactionTrial).consumeCommitted},
}

// transactionTrial runs the command transact of a client's driver. The suite's name is the transactional id, and the
// group and the topic of the offsets.
type transactionTrial struct {
	*quickStart
	producer      *transactor
	open, visible []string // the records of the open and of the committed transactions
	// pendingOffset is the last offset that was sent, and visibleOffset the last that was committed.
	pendingOffset, visibleOffset int64
}

// transactor is a driver that executes the lines of its standard input.
type transactor struct {
	*process
	input *os.File
}

func (c client) runTransactions(t *trial) {
	x := &transactionTrial{quickStart: &quickStart{trial: t, client: c, topic: t.name + "-topic", group: t.name + "-group"}}
	for _, step := range transactionSteps {
		t.step(step.name, func() error { return step.run(x) })
	}
}

func (x *transactionTrial) startProducer() error {
	pipe := filepath.Join(x.dir, fmt.Sprintf("%d-producer.in", len(x.processes)))
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		return fmt.Errorf("create %s: %w", pipe, err)
	}
	input, err := os.OpenFile(pipe, os.O_RDWR, 0) // O_WRONLY would wait for the reader.
	if err != nil {
		return err
	}
	redirect := []string{"sh", "-c", `exec "$@" <"$0"`, pipe}
	p, err := x.start("producer", slices.Concat(redirect, x.client.driver(x.trial), []string{"transact", x.bootstrap(), x.topic, x.name})...)
	x.producer = &transactor{p, input}
	return err
}

// instruct sends a line to the producer and waits for its acknowledgement.
func (x *transactionTrial) instruct(line string) error {
	before := len(x.producer.lines("done"))
	if _, err := fmt.Fprintln(x.producer.input, line); err != nil {
		return err
	}
	return x.await("the producer to execute "+line, func(context.Context) error {
		if len(x.producer.lines("done")) == before {
			return fmt.Errorf("it has not responded:\n%s", tail(x.producer.errorOutput()))
		}
		return nil
	})
}

func (x *transactionTrial) begin() error { return x.instruct("begin") }

// send adds records to the open transaction. They must be stored and stay invisible.
func (x *transactionTrial) send() error {
	values := x.next(batchSize)
	x.open = append(x.open, values...)
	if err := x.instruct("send " + values[0] + " " + strconv.Itoa(x.produced)); err != nil {
		return err
	}
	return inOrder(func() error {
		return x.await("the records to be stored", func(ctx context.Context) error {
			stored, err := x.read(ctx, x.topic)
			return errors.Join(err, containsAll(stored, values))
		})
	}, x.checkVisible)
}

// sendOffset adds the next offset to the open transaction, if the client can. It must stay invisible.
func (x *transactionTrial) sendOffset() error {
	if slices.Contains(x.client.lacks, "offset") {
		return nil
	}
	x.pendingOffset++
	return inOrder(func() error { return x.instruct(fmt.Sprint("offset ", x.pendingOffset)) }, x.checkVisible)
}

func (x *transactionTrial) commitOpen() error {
	x.visible, x.visibleOffset = append(x.visible, x.open...), x.pendingOffset
	return inOrder(func() error { return x.instruct("commit") }, x.awaitEnd)
}

func (x *transactionTrial) abortOpen() error {
	return inOrder(func() error { return x.instruct("abort") }, x.awaitEnd)
}

// awaitEnd waits for the markers of the open transaction, and checks the result.
func (x *transactionTrial) awaitEnd() error {
	x.open = nil
	return inOrder(func() error { return x.awaitComplete(x.name) }, func() error { return x.awaitStable(x.topic) }, x.checkVisible)
}

// checkVisible checks that consumers get exactly the committed records and the committed offset.
func (x *transactionTrial) checkVisible() error {
	values, err := x.awaitCommitted(x.topic)
	if err != nil {
		return err
	}
	if err := containsExactly(values, x.visible); err != nil {
		return fmt.Errorf("read_committed: %w", err)
	}
	fetched, err := x.awaitOffsets(x.name)
	if offset, _ := fetched.Lookup(x.name, 0); err == nil && offset.At != x.visibleOffset {
		return fmt.Errorf("the committed offset is %d instead of %d", offset.At, x.visibleOffset)
	}
	return errors.Join(err, fetched.Error())
}

func (x *transactionTrial) commitFirst() error {
	version, err := x.drive("version")
	if err != nil {
		return err
	}
	x.version = version[0]
	return inOrder(x.logInAsProducer, func() error { return errors.Join(x.createTopic(x.topic), x.createTopic(x.name)) },
		func() error { return x.write(x.ctx, x.name, numbers(0, batchSize)) },
		x.startProducer, x.begin, x.send, x.commitOpen)
}

func (x *transactionTrial) abortRecords() error {
	return inOrder(x.begin, x.send, x.abortOpen, x.begin, x.send, x.commitOpen)
}

func (x *transactionTrial) sendOffsets() error {
	if slices.Contains(x.client.lacks, "offset") {
		return errNotApplicable
	}
	return inOrder(
		x.begin, x.send, x.sendOffset, x.commitOpen,
		x.begin, x.send, x.sendOffset, x.abortOpen,
		x.begin, x.send, x.sendOffset, x.commitOpen)
}

func (x *transactionTrial) commitAfterFailover() error {
	if len(x.brokers) == 1 {
		return errNotApplicable
	}
	finish := func() error { return inOrder(x.send, x.commitOpen) }
	return inOrder(x.begin, x.send, x.sendOffset, func() error {
		if x.client.needsOldCoordinator {
			return inOrder(func() error { return x.transactionFailover(x.name, x.awaitCoordinators) }, finish)
		}
		return x.transactionFailover(x.name, finish)
	})
}

// fence starts a second producer with the same id, which must abort the transaction of the first and prevent its commit.
func (x *transactionTrial) fence() error {
	if err := inOrder(x.begin, x.send); err != nil {
		return err
	}
	fenced := x.producer
	fenced.stopping, x.open = true, nil
	if err := inOrder(x.startProducer, x.begin, x.send); err != nil {
		return err
	}
	before := len(fenced.lines("done"))
	if _, err := fmt.Fprintln(fenced.input, "commit"); err != nil {
		return err
	}
	complaint := func() error { return x.awaitOutput(fenced.process, `(?i)fenced|old epoch|newer producer`) }
	if err := inOrder(complaint, x.checkVisible, x.commitOpen); err != nil {
		return err
	}
	if len(fenced.lines("done")) > before {
		return errors.New("the fenced producer reported a successful commit")
	}
	return nil
}

// consumeCommitted reads the topic with the client's own consumer. The last transaction was committed, so a consumer
// that has its records is past all aborted ones.
func (x *transactionTrial) consumeCommitted() error {
	if err := x.startMember(0, "isolation.level=read_committed"); err != nil {
		return err
	}
	return x.await("exactly the committed records", func(context.Context) error { return containsExactly(x.received(), x.visible) })
}
