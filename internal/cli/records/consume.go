package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// The values of --group-protocol.
const (
	classicProtocol  = "classic"
	consumerProtocol = "consumer"
)

// The values of --isolation-level.
const (
	readCommitted   = "read_committed"
	readUncommitted = "read_uncommitted"
)

type consumeOptions struct {
	partition             int32
	offset, tail, count   int64
	fromBeginning, follow bool
	group, groupProtocol  string
	isolation             string
	printer               printer
}

// ConsumeCommand returns the consume command.
func ConsumeCommand(s *session.Session) *cobra.Command {
	var o consumeOptions
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the records of a topic",
		Long: `Print the records of a topic, one per line, from the beginning to the current end. Records are in order within a partition.
Control characters and invalid UTF-8 are escaped unless you pass --raw. With -o json, each line is a JSON object.`,
		Example: fmt.Sprintf(`  %[1]s consume orders
  %[1]s consume orders --tail 1 --show partition,offset,key
  %[1]s consume orders --follow --group billing -o json`, s.Program),
		Args:              topicArgument,
		ValidArgsFunction: completeTopic(s),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.validate(cmd.Flags().Changed("group-protocol")); err != nil {
				return err
			}
			return o.run(cmd.Context(), s, args[0])
		},
	}
	flags := cmd.Flags()
	flags.VarP(newOptionalNumber(&o.partition), "partition", "p", "read only this partition")
	flags.BoolVar(&o.fromBeginning, "from-beginning", true, "start at the oldest record, unless --group has a committed offset")
	flags.Var(newOptionalNumber(&o.offset), "offset", "start at this offset; needs --partition if the topic has several")
	flags.Var(newOptionalNumber(&o.tail), "tail", "start this many offsets before the end of each partition; 0 prints only new records")
	flags.VarP(newOptionalNumber(&o.count), "count", "c", "stop after this many records")
	flags.BoolVarP(&o.follow, "follow", "f", false, "keep waiting for new records")
	flags.StringVarP(&o.group, "group", "g", "", "resume from this group's offsets and commit what is printed; with --follow, join the group")
	flags.StringVar(&o.groupProtocol, "group-protocol", classicProtocol, "protocol for joining the group: classic or consumer (KIP-848)")
	flags.StringVar(&o.isolation, "isolation-level", readCommitted, "read_committed skips aborted records and stops at an open transaction; read_uncommitted prints both")
	flags.StringSliceVar(&o.printer.fields, "show", nil, "fields to print before the value, separated by tabs: "+strings.Join(fieldNames, ", "))
	flags.BoolVar(&o.printer.raw, "raw", false, "print keys, headers and values without escaping")
	o.printer.format.AddFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("from-beginning", "offset", "tail")
	cmd.MarkFlagsMutuallyExclusive("output", "show")
	cmd.MarkFlagsMutuallyExclusive("output", "raw")
	for flag, values := range map[string][]string{"show": fieldNames, "group-protocol": {classicProtocol, consumerProtocol}, "isolation-level": {readCommitted, readUncommitted}} {
		utilruntime.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)))
	}
	return s.BindClient(cmd)
}

func (o *consumeOptions) joins() bool { return o.group != "" && o.follow }

func (o *consumeOptions) validate(protocolIsSet bool) error {
	unknownField := slices.IndexFunc(o.printer.fields, func(field string) bool { return !slices.Contains(fieldNames, field) })
	switch {
	case unknownField >= 0:
		return session.Usagef("--show has no field %q; use %s", o.printer.fields[unknownField], strings.Join(fieldNames, ", "))
	case o.count == 0:
		return session.Usagef("--count must be at least 1")
	case !o.fromBeginning && o.offset == unset && o.tail == unset:
		return session.Usagef("to print only new records, use --follow --tail=0")
	case o.group != "" && (o.offset != unset || o.tail != unset):
		return session.Usagef("--group starts at the group's committed offsets, so it cannot be combined with --offset or --tail")
	case o.joins() && o.partition != unset:
		return session.Usagef("the group assigns the partitions, so --follow --group cannot be combined with --partition")
	case o.groupProtocol != classicProtocol && o.groupProtocol != consumerProtocol:
		return session.Usagef("--group-protocol must be classic or consumer")
	case o.isolation != readCommitted && o.isolation != readUncommitted:
		return session.Usagef("--isolation-level must be read_committed or read_uncommitted")
	case protocolIsSet && !o.joins():
		return session.Usagef("--group-protocol needs --group and --follow")
	}
	return nil
}

func (o *consumeOptions) run(ctx context.Context, s *session.Session, name string) error {
	t, err := connect(ctx, s, name)
	if err != nil {
		return err
	}
	defer t.close()
	o.printer.out = s.Out
	c := &consumer{consumeOptions: o, topic: t}
	if o.joins() {
		err = c.consumeAsMember(ctx)
	} else {
		err = c.consumeDirectly(ctx)
	}
	if o.printer.escaped {
		fmt.Fprintln(s.ErrOut, "Control characters or invalid UTF-8 were escaped; use --raw or -o json for the exact bytes.")
	}
	if errors.Is(err, context.Canceled) && o.follow {
		return nil // An interrupt is how --follow ends.
	}
	if err == nil && c.printed == 0 {
		fmt.Fprintln(s.ErrOut, "No records; --follow waits for new ones.")
	}
	return t.explain(err, hwv1alpha1.OperationRead, o.group)
}
