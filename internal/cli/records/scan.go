package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// minSampleBytes is the least that a fetch requests of a partition while a keyScope samples it.
const minSampleBytes = 16 << 10

// scan reads spans of partitions without joining a group.
type scan struct {
	*consumer
	client    *kgo.Client
	remaining spans
	scope     *keyScope // nil without --partitioner
	// read counts the records that were compared with the search.
	read int64
	// reached has the offsets after the printed records.
	reached kadm.Offsets
}

// consumeDirectly prints the records that the flags select, and commits their offsets for --group.
func (c *consumer) consumeDirectly(ctx context.Context) error {
	remaining, err := c.plan(ctx)
	if err != nil {
		return err
	}
	s := &scan{consumer: c, remaining: remaining}
	if c.follow {
		remaining.unbound()
	}
	if c.search.partitioner != "" {
		s.scope = newKeyScope(c.search.partitioner, c.search.key, len(remaining))
	}
	if err = s.run(ctx); c.search.active() && !c.follow {
		s.summarize(c.topic.session.ErrOut, err)
	}
	if c.group == "" || len(s.reached) == 0 {
		return err
	}
	final, cancel := c.topic.session.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	return cmp.Or(c.commitFailure(c.topic.admin.CommitAllOffsets(final, c.group, s.reached)), err)
}

func (s *scan) run(ctx context.Context) (err error) {
	starts := map[int32]kgo.Offset{}
	for _, partition := range s.remaining.open() {
		starts[partition] = kgo.NewOffset().At(s.remaining[partition].next)
	}
	if len(starts) == 0 {
		return nil
	}
	options := []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{s.topic.name: starts}), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())}
	if s.scope != nil {
		options = append(options, kgo.FetchMaxPartitionBytes(minSampleBytes))
	}
	if s.client, err = s.topic.newClient(ctx, append(options, s.fetchOptions()...)...); err != nil {
		return err
	}
	defer s.client.Close()
	progress := s.newProgress(time.Now())
	for !s.satisfied() && len(s.remaining.open()) > 0 {
		if progress != nil {
			progress.update(time.Now(), s.remaining, s.printed)
		}
		records, err := s.next(ctx)
		if err != nil {
			return err
		}
		s.read += int64(len(records))
		s.steer(records)
		if records, err = s.print(slices.DeleteFunc(records, func(r *kgo.Record) bool { return !s.search.matches(r) })); err != nil {
			return err
		}
		for _, record := range records {
			s.reached.AddOffset(record.Topic, record.Partition, record.Offset+1, record.LeaderEpoch)
		}
	}
	return nil
}

// next waits for records within the remaining spans. It returns none if the spans turn out to be empty.
func (s *scan) next(ctx context.Context) ([]*kgo.Record, error) {
	if s.follow {
		return s.poll(ctx, s.client)
	}
	deadline, cancel := s.topic.session.WithTimeout(ctx)
	defer cancel()
	for len(s.remaining.open()) > 0 {
		records, err := s.poll(deadline, s.client)
		if records = s.remaining.take(records); len(records) > 0 {
			return records, nil
		} else if errors.Is(err, context.DeadlineExceeded) {
			return nil, fmt.Errorf("no records from %s:%s: %w\n%s", s.topic.name, session.IDs(s.remaining.open()), err, s.topic.statusHint())
		} else if err != nil {
			return nil, err
		}
		s.skipRemoved(deadline, s.remaining)
	}
	return nil, nil
}

// steer makes the client fetch only open spans. Finished partitions would otherwise keep it busy with newer records. It
// must run before the next poll, so that a span that is reopened continues where it was closed.
func (s *scan) steer(taken []*kgo.Record) {
	if s.scope != nil {
		if reopened := s.scope.observe(taken, s.remaining); len(reopened) > 0 {
			s.client.ResumeFetchPartitions(map[string][]int32{s.topic.name: reopened})
		}
		s.client.UpdateFetchMaxBytes(fetchBytes, int32(max(fetchBytes/(1+len(s.remaining.open())), minSampleBytes)))
	}
	s.client.PauseFetchPartitions(map[string][]int32{s.topic.name: s.remaining.closed()})
}

// newProgress returns nil if the scan has no end, or if it prints every record and no person waits for its redirected output.
func (s *scan) newProgress(now time.Time) *progress {
	streams := s.topic.session.IOStreams
	_, watched := session.ScreenOf(streams.ErrOut)
	_, visible := session.ScreenOf(streams.Out)
	if s.follow || !s.search.active() && (visible || !watched) {
		return nil
	}
	p := &progress{out: streams.ErrOut, total: s.remaining.offsets(), started: now, last: now}
	if len(s.search.key) > 0 && s.scope == nil && len(s.remaining) > 1 {
		p.hints = append(p.hints, "The key may be in any partition. If you know how the producers hash it, --partitioner reads only one.")
	}
	if !s.search.to.IsZero() && !s.search.hasLateness {
		p.hints = append(p.hints, "An old record may follow newer ones. If you know by how much, --max-lateness stops before the end.")
	}
	return p
}

// summarize reports what a search found, and each reason why it may have missed a record.
func (s *scan) summarize(w io.Writer, err error) {
	fmt.Fprintf(w, "Found %d of %s read.\n", s.printed, session.Count(s.read, "record"))
	if left := s.remaining.offsets(); left > 0 && err != nil {
		fmt.Fprintf(w, "The search is incomplete: it did not reach %s.\n", session.Count(left, "offset"))
	}
	switch k := s.scope; {
	case k == nil:
	case k.misplaced != nil:
		fmt.Fprintf(w, "Searched all partitions, because the key at offset %d of partition %d does not hash to it: "+
			"partitions were added, or a producer does not use %s.\n", k.misplaced.Offset, k.misplaced.Partition, k.hash)
	case k.skipped.offsets() > 0:
		fmt.Fprintf(w, "The key hashes to partition %d. Skipped %s in others, whose first keys fit %s; "+
			"omit --partitioner if a producer has since chosen partitions differently.\n", k.home, session.Count(k.skipped.offsets(), "offset"), k.hash)
	}
}
