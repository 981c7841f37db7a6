package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

type produceOptions struct {
	line      lineFormat
	key       string
	headers   []string
	values    []string
	partition int32
	format    session.Format
}

// ProduceCommand returns the produce command.
func ProduceCommand(s *session.Session) *cobra.Command {
	var o produceOptions
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Write each line of stdin to a topic",
		Long: `Write each line of stdin to an existing topic as one record, with acks=all and idempotence, and print the offsets.
A key selects the same partition as in the Java client. The command stops at the first record that fails.`,
		Example: fmt.Sprintf(`  %[1]s produce orders --value hello
  %[1]s produce orders --value hello --user checkout
  printf 'a:1\nb:2\n' | %[1]s produce orders --key-separator : --header source=test`, s.Program),
		Args:              topicArgument,
		ValidArgsFunction: completeTopic(s),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if topicname.IsInternal(args[0]) {
				return session.Usagef("only brokers write to the internal topic %s", args[0])
			}
			if o.line.headers, err = parseHeaders(o.headers); err != nil {
				return session.Usagef("%w", err)
			}
			if cmd.Flags().Changed("key") {
				o.line.key = o.line.field(o.key)
			}
			return o.run(cmd.Context(), s, args[0])
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.values, "value", nil, "write this value instead of reading stdin; repeat it for several records")
	flags.StringVarP(&o.key, "key", "k", "", "key of all records")
	flags.StringVarP(&o.line.keySeparator, "key-separator", "K", "", "split each line into key and value at the first occurrence of this text, and skip empty lines")
	flags.StringVar(&o.line.nullMarker, "null-marker", "", "write a key or value that equals this text as null; a null value is a tombstone")
	flags.StringArrayVarP(&o.headers, "header", "H", nil, "header of all records, as NAME=VALUE; can be repeated")
	flags.VarP(newOptionalNumber(&o.partition), "partition", "p", "partition of all records (default: chosen by key)")
	cmd.MarkFlagsMutuallyExclusive("key", "key-separator")
	o.format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func (o *produceOptions) run(ctx context.Context, s *session.Session, name string) error {
	t, err := connect(ctx, s, name)
	if err != nil {
		return err
	}
	defer t.close()
	p, err := newProducer(ctx, t, o.partition)
	if err != nil {
		return t.explain(err, hwv1alpha1.OperationWrite, "")
	}
	defer p.client.Close()
	source := literals(o.values)
	if len(o.values) == 0 {
		source = lines(s.In)
		if file, ok := s.In.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
			fmt.Fprintln(s.ErrOut, "Type one record per line. Ctrl-D ends the input.")
		}
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	err = p.produce(ctx, o.line.parse(reading, source))
	if session.DeniedResource(err) != "" {
		err = errors.Join(err, t.explain(err, hwv1alpha1.OperationWrite, ""))
	}
	// The summary also follows an error, to show what was written before it.
	if summary := p.summary(); err == nil || summary.Records > 0 {
		err = errors.Join(err, o.format.Print(s.Out, summary, summary.render))
	}
	return err
}

// parse reads source in the background until it ends, a line is invalid, or ctx ends. A read from stdin cannot be
// interrupted, so the goroutine may outlive ctx.
func (f lineFormat) parse(ctx context.Context, source iter.Seq2[string, error]) <-chan input {
	inputs := make(chan input)
	go func() {
		defer close(inputs)
		number := 0
		for line, err := range source {
			number++
			if err == nil && line == "" && f.keySeparator != "" {
				continue // It has neither a key nor a value.
			}
			in := input{line: number, err: err}
			if err == nil {
				in.record, in.err = f.record(line)
			}
			select {
			case inputs <- in:
			case <-ctx.Done():
				return
			}
			if in.err != nil {
				return
			}
		}
	}()
	return inputs
}

// Produced is the output of the produce command. It counts acknowledged records.
type Produced struct {
	Topic      string    `json:"topic"`
	Records    int64     `json:"records"`
	Partitions []Written `json:"partitions"`
}

// Written describes the records that one partition acknowledged.
type Written struct {
	Partition   int32 `json:"partition"`
	Records     int64 `json:"records"`
	FirstOffset int64 `json:"firstOffset"`
	LastOffset  int64 `json:"lastOffset"`
}

func (p Produced) render(w io.Writer) {
	fmt.Fprintf(w, "Wrote %s to %s.\n", session.Count(p.Records, "record"), p.Topic)
	if p.Records == 0 {
		return
	}
	table := session.NewTable(w, "PARTITION", "RECORDS", "FIRST-OFFSET", "LAST-OFFSET")
	for _, written := range p.Partitions {
		table.Row(written.Partition, written.Records, written.FirstOffset, written.LastOffset)
	}
	table.Flush()
}
