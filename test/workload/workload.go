package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Report is what reading everything back showed.
type Report struct {
	Acked      int
	Read       int
	Lost       []uint64 // acknowledged and not there
	Duplicated []uint64
	Disordered []uint64 // read after a higher number
	Misplaced  []uint64 // at another offset than the acknowledgement said
	Failed     error    // what the client gave up on; such records may be there or not
	Records    []*kgo.Record
}

// Err is nil when nothing is wrong.
func (r Report) Err() error {
	if len(r.Lost)+len(r.Duplicated)+len(r.Disordered)+len(r.Misplaced) == 0 {
		return nil
	}
	return fmt.Errorf("lost %v, duplicated %v, out of order %v, at another offset than acknowledged %v", r.Lost, r.Duplicated, r.Disordered, r.Misplaced)
}

func (r Report) String() string {
	return fmt.Sprintf("acked=%d read=%d lost=%d duplicated=%d disordered=%d misplaced=%d",
		r.Acked, r.Read, len(r.Lost), len(r.Duplicated), len(r.Disordered), len(r.Misplaced))
}

// Verify reads the partition from its start to the end that it has when it begins, and compares.
func (p *Producer) Verify(ctx context.Context, seeds []string) (Report, error) {
	return p.VerifyWith(ctx, kgo.SeedBrokers(seeds...))
}

// VerifyWith is Verify for a client with the given options, which must include the seed brokers.
func (p *Producer) VerifyWith(ctx context.Context, options ...kgo.Opt) (Report, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	report := Report{Acked: p.count, Failed: p.failed}
	records, err := ReadPartition(ctx, p.config.Topic, p.config.Partition, options...)
	if err != nil {
		return report, err
	}
	report.Records = records
	return p.compare(report, records)
}

// compare says what of the acknowledged records is where it should be. The mutex is held.
func (p *Producer) compare(report Report, records []*kgo.Record) (Report, error) {
	report.Read = len(records)
	seen := make([]bool, len(p.acked))
	highest := -1
	for _, r := range records {
		if string(r.Value) == probeValue {
			continue
		}
		if len(r.Value) != 8 {
			return report, fmt.Errorf("offset %d holds %d bytes that nobody wrote", r.Offset, len(r.Value))
		}
		number := binary.BigEndian.Uint64(r.Value)
		switch {
		case number >= uint64(len(seen)):
			return report, fmt.Errorf("offset %d holds number %d, which nobody wrote", r.Offset, number)
		case seen[number]:
			report.Duplicated = append(report.Duplicated, number)
		case int(number) < highest:
			report.Disordered = append(report.Disordered, number)
		}
		if offset, ok := p.offsets[number]; ok && offset != r.Offset && !seen[number] {
			report.Misplaced = append(report.Misplaced, number)
		}
		seen[number] = true
		highest = max(highest, int(number))
	}
	for number, acked := range p.acked {
		if acked && !seen[number] {
			report.Lost = append(report.Lost, uint64(number))
		}
	}
	return report, nil
}

// ReadAll returns what partition 0 of a topic holds, from its start to the end that it has now.
func ReadAll(ctx context.Context, seeds []string, topic string) ([]*kgo.Record, error) {
	return ReadPartition(ctx, topic, 0, kgo.SeedBrokers(seeds...))
}

// ReadPartition is ReadAll for any partition and a client with the given options, which must include the seed brokers.
func ReadPartition(ctx context.Context, topic string, partition int32, options ...kgo.Opt) ([]*kgo.Record, error) {
	end, err := endOffset(ctx, topic, partition, options)
	if err != nil {
		return nil, err
	}
	client, err := kgo.NewClient(append(slices.Clip(options), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		topic: {partition: kgo.NewOffset().AtStart()},
	}))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var records []*kgo.Record
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return records, fmt.Errorf("read up to offset %d of %d: %w", next, end, errors.Join(ctx.Err(), fetches.Err()))
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < end {
				records = append(records, r)
			}
			next = r.Offset + 1
		})
	}
	return records, nil
}
