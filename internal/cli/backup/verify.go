package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const progressInterval = 5 * time.Second

// Result summarizes a verification.
type Result string

// The results. A point is Incomplete if it omits records and the others are intact, and Removed if it was thinned or has
// expired during the verification.
const (
	Intact     Result = "Intact"
	Incomplete Result = "Incomplete"
	Damaged    Result = "Damaged"
	Removed    Result = "Removed"
)

// Verification is the output of verify.
type Verification struct {
	Point  Point  `json:"point"`
	Result Result `json:"result"`
	// Partitions and Bytes count what was read.
	Partitions int       `json:"partitions"`
	Bytes      int64     `json:"bytes"`
	Findings   []Finding `json:"findings"`
	// Erased topics have nothing to verify.
	Erased []string `json:"erased,omitempty"`
}

// Finding is something that a restore would lack. Topic and Index are unset if it concerns the whole point.
type Finding struct {
	Topic string `json:"topic,omitempty"`
	Index *int32 `json:"partition,omitempty"`
	// Omitted is set if the point never had the records. Otherwise an object is missing or corrupt.
	Omitted bool   `json:"omitted,omitempty"`
	Message string `json:"message"`
}

func verifyCommand(s *session.Session) *cobra.Command {
	var (
		where  location
		sel    selection
		format session.Format
	)
	cmd := &cobra.Command{
		Use:   "verify [REPLICASET]",
		Short: "Read and check every object of a restore point",
		Long: `Download the metadata and all records of one restore point, and check them as a restore would.

` + locationHelp + `

The exit code is 4 if an object is missing or corrupt, or if the point omits records. It is 1 if the point was thinned meanwhile.
If a broker finds such an object, all points that use it become damaged, and the partition's leader uploads the records again if it has them.`,
		Example: fmt.Sprintf(`  %[1]s backup verify logs
  %[1]s backup verify -f logs.yaml --at 2026-01-31T12:00:00Z --topic orders`, s.Program),
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return where.read(cmd.Context(), s, args, func(r reader) error { return runVerify(cmd.Context(), r, sel, format, s.Out, s.ErrOut) })
		},
	}
	sel.addFlags(cmd, "verify the last restore point at or before this time (default: latest)", "verify only this Kafka topic")
	where.addFlags(cmd)
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func runVerify(ctx context.Context, r reader, sel selection, format session.Format, out, progress io.Writer) error {
	all, err := listPoints(ctx, r)
	if err != nil {
		return err
	}
	content, err := sel.read(ctx, r, all.Points)
	v := Verification{Point: pointOf(content.RestorePoint), Findings: []Finding{}}
	if err == nil {
		err = v.check(ctx, r, content, sel.topic, progress)
	}
	switch {
	case errors.Is(err, errRemoved):
		v.Result, v.Findings = Removed, []Finding{}
	case err != nil:
		return err
	case slices.ContainsFunc(v.Findings, func(f Finding) bool { return !f.Omitted }):
		v.Result = Damaged
		if _, direct := r.(bucketReader); direct {
			fmt.Fprintln(progress, "This check writes nothing to the bucket. Repeat it with the ReplicaSet's name, so that its brokers mark and repair the damage.")
		}
	case len(v.Findings) > 0:
		v.Result = Incomplete
	default:
		v.Result = Intact
	}
	if err == nil && v.Result != Intact {
		err = session.ErrProblem
	}
	if printErr := format.Print(out, v, v.write); printErr != nil {
		return printErr
	}
	return err
}

// check reads the named topic of a point, or all for "".
func (v *Verification) check(ctx context.Context, r reader, content nodeapi.RestorePointContent, topic string, progress io.Writer) error {
	topics := selectTopics(content, topic)
	if topic != "" && len(topics) > 0 && topics[0].Erased {
		return fmt.Errorf("topic %s was erased from restore point %s, so there is nothing to verify", topic, stamp(v.Point.Time))
	}
	m := startMeter(progress, v.Point, topics)
	findings, err := checkTopics(ctx, r, topics, m)
	v.Partitions, v.Bytes = m.partitions, m.bytes
	if isRemoved(ctx, r, content.RestorePoint) {
		return removed(content.RestorePoint)
	} else if err != nil {
		return err
	}
	if len(findings) > 0 {
		// The objects of a topic that was erased meanwhile are missing on purpose.
		if content, err = describe(ctx, r, content.RestorePoint); err != nil {
			return err
		}
	}
	for _, t := range selectTopics(content, topic) {
		if t.Erased {
			v.Erased = append(v.Erased, t.Name)
		}
	}
	if content.Invalid != "" {
		v.Findings = append(v.Findings, Finding{Message: content.Invalid})
	}
	if content.Omitted != "" && topic == "" {
		v.Findings = append(v.Findings, Finding{Omitted: true, Message: "the point omits " + content.Omitted})
	}
	v.Findings = append(v.Findings, slices.DeleteFunc(findings, func(f Finding) bool { return slices.Contains(v.Erased, f.Topic) })...)
	return nil
}

// checkTopics returns the findings in the order of the partitions.
func checkTopics(ctx context.Context, r reader, topics []nodeapi.RestorePointTopic, m *meter) ([]Finding, error) {
	findings, next := make([][]Finding, m.totalPartitions), 0
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(concurrentReads)
	for _, t := range topics {
		for index := range int32(len(t.Partitions)) {
			result := &findings[next]
			next++
			reads.Go(func() (err error) {
				if *result, err = checkPartition(ctx, r, t, index, m); err != nil {
					return fmt.Errorf("verify %s-%d: %w", t.Name, index, err)
				}
				return nil
			})
		}
	}
	err := reads.Wait()
	return slices.Concat(findings...), err
}

func checkPartition(ctx context.Context, r reader, t nodeapi.RestorePointTopic, index int32, m *meter) (findings []Finding, _ error) {
	pin := t.Partitions[index].Pin
	if pin == "" {
		return []Finding{{t.Name, &index, true, "the point omits this partition"}}, nil
	}
	for from := ident.Offset(0); ctx.Err() == nil; {
		step, err := r.verify(ctx, ident.TopicPartition{Topic: t.ID, Index: index}, pin, from)
		if err != nil {
			return nil, err
		}
		for _, message := range step.Invalid {
			findings = append(findings, Finding{Topic: t.Name, Index: &index, Message: message})
		}
		if m.add(step); step.Done {
			return findings, nil
		} else if step.Next <= from {
			return nil, fmt.Errorf("the check makes no progress at offset %d", from)
		}
		from = step.Next
	}
	return nil, ctx.Err()
}

// meter counts what has been read, and reports it periodically.
type meter struct {
	out             io.Writer
	totalPartitions int
	totalBytes      int64

	mu         sync.Mutex
	reported   time.Time
	partitions int
	bytes      int64
}

func startMeter(out io.Writer, p Point, topics []nodeapi.RestorePointTopic) *meter {
	m := &meter{out: out, reported: time.Now()}
	for _, t := range topics {
		for _, part := range t.Partitions {
			m.totalPartitions, m.totalBytes = m.totalPartitions+1, m.totalBytes+part.Bytes
		}
	}
	fmt.Fprintf(out, "Reading %s in %s of restore point %s.\n", session.Bytes(m.totalBytes), session.Count(m.totalPartitions, "partition"), stamp(p.Time))
	return m
}

func (m *meter) add(step nodeapi.PinVerification) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.bytes += step.Bytes; step.Done {
		m.partitions++
	}
	if time.Since(m.reported) >= progressInterval {
		m.reported = time.Now()
		fmt.Fprintf(m.out, "  %d of %d partitions, %s of %s\n", m.partitions, m.totalPartitions, session.Bytes(m.bytes), session.Bytes(m.totalBytes))
	}
}

func (v Verification) write(w io.Writer) {
	writeHeader(w, v.Point)
	session.Field(w, "Result", string(v.Result))
	session.Field(w, "Read", session.Bytes(v.Bytes)+" in "+session.Count(v.Partitions, "partition"))
	var problems []string
	for _, f := range v.Findings {
		if f.Index != nil {
			f.Message = fmt.Sprintf("%s-%d: %s", f.Topic, *f.Index, f.Message)
		}
		problems = append(problems, f.Message)
	}
	session.Section(w, "Problems", problems)
	session.Section(w, "Erased topics", v.Erased)
}
