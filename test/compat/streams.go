package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
)

const (
	streamsApplication = "counter"
	streamsInput       = "streams-input"
	streamsOutput      = "streams-output"
	streamsRepartition = streamsApplication + "-counts-repartition"
)

// streamsTrial runs clients/java/Count.java, which counts numbers by their last digit.
type streamsTrial struct {
	*trial
	instance *process
	produced int
	counts   [10]int // the last output for each digit
}

func runStreams(t *trial) {
	t.version = t.kafkaVersion()
	s := &streamsTrial{trial: t}
	t.step("count through a repartition topic and a RocksDB store", func() error {
		return inOrder(
			func() error { return errors.Join(t.createTopic(streamsInput), t.createTopic(streamsOutput)) },
			s.startInstance, s.countExactly)
	})
	t.step("failover", func() error { return t.failover(streamsApplication, s.countAtLeast) })
	t.step("restore from the changelog after kill -9", func() error {
		s.instance.kill()
		if err := inOrder(s.startInstance, s.countExactly); err != nil {
			return err
		}
		if len(s.instance.lines("restored ")) == 0 {
			return errors.New("the new instance restored no record")
		}
		return nil
	})
	t.step("kafka-streams-application-reset", func() error {
		return inOrder(s.instance.stop, t.tool(
			"kafka-streams-application-reset @ --force --application-id "+streamsApplication+" --input-topics "+streamsInput,
			`(Partition: \d Offset: 0\n.*){3}Deleting.*counter-counts-changelog.*Done`))
	})
}

// runExactlyOnceStreams requires every count of every digit once. The application's cache, which skips counts, is off.
func runExactlyOnceStreams(t *trial) {
	t.version = t.kafkaVersion()
	input := t.name + "-input"
	p := &pipeline{trial: t, output: t.name + "-output"}
	p.put = func(values []string) error { return t.write(t.ctx, input, values) }
	p.transform = func(n int) string { return fmt.Sprintf("%d=%d", n%10, n/10+1) }
	p.start = func() (*process, error) {
		return t.startCount(t.name, input, p.output, "processing.guarantee=exactly_once_v2", "statestore.cache.max.bytes=0")
	}
	p.run(func() error { return inOrder(func() error { return t.createTopic(input) }, p.launch) })
}

// startCount starts the application with an empty state directory.
func (t *trial) startCount(application, input, output string, configs ...string) (*process, error) {
	state := filepath.Join(t.dir, fmt.Sprintf("state-%d", len(t.processes)))
	return t.start("streams", append(t.java("Count", t.bootstrap(), application, input, output, state), configs...)...)
}

func (s *streamsTrial) startInstance() (err error) {
	s.instance, err = s.startCount(streamsApplication, streamsInput, streamsOutput)
	return err
}

func (s *streamsTrial) countExactly() error {
	return s.count(func(increase int) bool { return increase == batchSize/10 })
}

// countAtLeast allows for records that are processed twice after a fault.
func (s *streamsTrial) countAtLeast() error {
	return s.count(func(increase int) bool { return increase >= batchSize/10 })
}

// count writes a batch, waits until the application has committed it, and checks the increase of every count.
func (s *streamsTrial) count(valid func(increase int) bool) error {
	s.produced += batchSize
	if err := s.write(s.ctx, streamsInput, numbers(s.produced-batchSize, s.produced)); err != nil {
		return err
	}
	if err := s.awaitCommit(streamsApplication, streamsInput, streamsRepartition); err != nil {
		return err
	}
	var output []string
	if err := s.await("the output", func(ctx context.Context) (err error) {
		output, err = s.read(ctx, streamsOutput)
		return err
	}); err != nil {
		return err
	}
	before := s.counts
	for _, line := range output {
		var digit, count int
		if _, err := fmt.Sscanf(line, "%1d=%d", &digit, &count); err != nil {
			return fmt.Errorf("output %q: %w", line, err)
		}
		s.counts[digit] = count
	}
	for digit := range s.counts {
		if !valid(s.counts[digit] - before[digit]) {
			return fmt.Errorf("%d more records changed the counts from %v to %v", batchSize, before, s.counts)
		}
	}
	return nil
}
