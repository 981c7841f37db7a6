package main

import (
	"context"
	"errors"
	"fmt"
)

// pipeline is an application that must write exactly one committed record to a topic for each number that it is fed.
type pipeline struct {
	*trial
	output      string
	start       func() (*process, error)
	put         func(values []string) error // passes input to the application
	transform   func(n int) string          // returns the output for a number
	application *process
	fed         int
}

// run runs the steps that all pipelines share. The first one begins with prepare.
func (p *pipeline) run(prepare func() error) {
	p.step("process each record once", func() error {
		return inOrder(func() error { return p.createTopic(p.output) }, prepare, p.process)
	})
	p.step("failover in a transaction", func() error { return p.failoverInTransaction(p.application, p.output, p.feed, p.process) })
	p.step("resume after kill -9 in a transaction", p.crash)
}

func (p *pipeline) launch() (err error) {
	p.application, err = p.start()
	return err
}

func (p *pipeline) feed() error {
	p.fed += partitions
	return p.put(numbers(p.fed-partitions, p.fed))
}

// process feeds a batch, waits until all input so far has its committed output, and checks that there is no other.
func (p *pipeline) process() error {
	p.fed += batchSize
	if err := p.put(numbers(p.fed-batchSize, p.fed)); err != nil {
		return err
	}
	var want []string
	for n := range p.fed {
		want = append(want, p.transform(n))
	}
	if err := p.await("the committed output", func(ctx context.Context) error {
		got, err := p.readCommitted(ctx, p.output)
		return errors.Join(err, containsAll(got, want))
	}); err != nil {
		return err
	}
	if err := p.awaitStable(p.output); err != nil {
		return err
	}
	got, err := p.awaitCommitted(p.output)
	return errors.Join(err, containsExactly(got, want))
}

// crash kills the application in a transaction and restarts it. The commit may already have been decided, so it repeats
// that until the log has aborted records.
func (p *pipeline) crash() error {
	const attempts = 3
	for range attempts {
		var stored []string
		if err := inOrder(func() error { return p.killInTransaction(p.application, p.output, p.feed) }, p.launch, p.process, func() error {
			return p.await("the stored records", func(ctx context.Context) (err error) {
				stored, err = p.read(ctx, p.output)
				return err
			})
		}); err != nil || len(stored) > p.fed {
			return err
		}
	}
	return fmt.Errorf("%d crashes left no aborted record in %s", attempts, p.output)
}
