package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// The values of --input-format.
const (
	textInput = "text"
	jsonInput = "json"
)

// keepNames are the values of --keep.
var keepNames = []string{"partition", "timestamp"}

type produceOptions struct {
	line        lineFormat
	inputFormat string
	keep        []string
	key         string
	headers     []string
	values      []string
	partitioner partitioner
	dryRun      bool
	format      session.Format
}

// ProduceCommand returns the produce command.
func ProduceCommand(s *session.Session) *cobra.Command {
	var o produceOptions
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Write each line of stdin to a topic",
		Long: `Write each line of stdin to an existing topic as one record, with acks=all and idempotence, and print the offsets.
A key selects the same partition as in the Java client. The command stops at the first record that fails.

With --input-format json, each line is a record as consume -o json writes it, and only "value" or "valueBase64" is
required. Keys, headers, nulls and binary data stay intact. A record gets the current time and the partition of its key,
unless you pass --keep; retention may delete a record with an old timestamp immediately.`,
		Example: fmt.Sprintf(`  %[1]s produce orders --value hello
  %[1]s produce orders --value hello --user checkout
  printf 'a:1\nb:2\n' | %[1]s produce orders --key-separator : --header source=test
  %[1]s consume orders --key order-17 -o json | %[1]s produce replay --input-format json`, s.Program),
		Args:              topicArgument,
		ValidArgsFunction: completeTopic(s),
		RunE: func(cmd *cobra.Command, args []string) error {
			if topicname.IsInternal(args[0]) {
				return session.Usagef("only brokers write to the internal topic %s", args[0])
			}
			if err := o.complete(cmd.Flags().Changed); err != nil {
				return err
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
	flags.VarP(newOptionalNumber(&o.partitioner.selected), "partition", "p", "partition of all records (default: chosen by key)")
	flags.Var(&o.partitioner.hash, "partitioner", "hash of keys, which should be that of the topic's other producers: "+keyHashUsers+" (default: murmur2)")
	flags.StringVar(&o.inputFormat, "input-format", textInput, "text, or json for the output of consume -o json")
	flags.StringSliceVar(&o.keep, "keep", nil, "with --input-format json, also copy these fields: "+strings.Join(keepNames, ", "))
	flags.BoolVar(&o.dryRun, "dry-run", false, "check the input against the topic's configs, and write nothing")
	cmd.MarkFlagsMutuallyExclusive("key", "key-separator")
	cmd.MarkFlagsMutuallyExclusive("partition", "partitioner")
	o.format.AddFlag(cmd)
	session.CompleteValues(cmd, map[string][]string{"partitioner": keyHashNames, "input-format": {textInput, jsonInput}, "keep": keepNames})
	return s.BindClient(cmd)
}

// complete checks the flags, and derives the format of a line from them.
func (o *produceOptions) complete(isSet func(flag string) bool) (err error) {
	if o.line.headers, err = parseHeaders(o.headers); err != nil {
		return session.Usagef("%w", err)
	}
	if isSet("key") {
		o.line.key = o.line.field(o.key)
	}
	o.partitioner.keep = slices.Contains(o.keep, "partition")
	textFlags := []string{"key", "key-separator", "null-marker"}
	switch textFlag := slices.IndexFunc(textFlags, isSet); {
	case o.inputFormat == textInput && isSet("keep"):
		return session.Usagef("--keep needs --input-format json")
	case o.inputFormat == textInput:
		return nil
	case o.inputFormat != jsonInput:
		return session.Usagef("--input-format must be text or json")
	case textFlag >= 0:
		return session.Usagef("each line has its key and value, so --input-format json cannot be combined with --%s", textFlags[textFlag])
	case slices.ContainsFunc(o.keep, func(field string) bool { return !slices.Contains(keepNames, field) }):
		return session.Usagef("--keep takes only partition and timestamp; keys, values and headers are always kept")
	case o.partitioner.keep && (isSet("partition") || isSet("partitioner")):
		return session.Usagef("--keep partition cannot be combined with --partition or --partitioner")
	}
	o.line.json = &jsonFormat{keepPartition: o.partitioner.keep, keepTimestamp: slices.Contains(o.keep, "timestamp")}
	return nil
}

func (o *produceOptions) run(ctx context.Context, s *session.Session, name string) error {
	t, err := connect(ctx, s, name)
	if err != nil {
		return err
	}
	defer t.close()
	p, err := newProducer(ctx, t, o.partitioner, o.dryRun)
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
			if err == nil && line == "" && (f.keySeparator != "" || f.json != nil) {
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

// Produced is the output of the produce command. It counts acknowledged records, or valid ones in a dry run.
type Produced struct {
	Topic      string    `json:"topic"`
	DryRun     bool      `json:"dryRun,omitempty"`
	Records    int64     `json:"records"`
	Partitions []Written `json:"partitions"`
}

// Written describes the records that one partition acknowledged. The offsets are -1 in a dry run.
type Written struct {
	Partition   int32 `json:"partition"`
	Records     int64 `json:"records"`
	FirstOffset int64 `json:"firstOffset"`
	LastOffset  int64 `json:"lastOffset"`
}

func (p Produced) render(w io.Writer) {
	if p.DryRun {
		fmt.Fprintf(w, "Would write %s to %s of %s (dry run).\n", session.Count(p.Records, "record"), session.Count(len(p.Partitions), "partition"), p.Topic)
		return
	}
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
