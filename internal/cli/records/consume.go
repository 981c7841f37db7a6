package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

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
	queue, ack            string
	isolation             string
	search                search
	printer               printer
}

// ConsumeCommand returns the consume command.
func ConsumeCommand(s *session.Session) *cobra.Command {
	var o consumeOptions
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the records of a topic, or find some by key, header or time",
		Long: `Print the records of a topic, one per line, from the beginning to the current end. Records are in order within a partition.
Control characters and invalid UTF-8 are escaped unless you pass --raw. With -o json, each line is a JSON object, which
produce --input-format json reads.

A search by key, header or time prints the records that meet all its conditions, and reports its progress on stderr.
It reads every partition to the end, because producers choose partitions and timestamps. To read less, pass
--from-timestamp, --max-lateness or --partitioner. The last checks the first keys of each partition, and still reads all
if it finds that partitions were added or that another partitioner was used.

With --queue, join a share group and print its records until none has arrived for 2 s. This takes them away from the
group's applications, so it needs --count or --ack accept.`,
		Example: fmt.Sprintf(`  %[1]s consume orders
  %[1]s consume orders --tail 1 --show partition,offset,key
  %[1]s consume orders --key order-17 --partitioner murmur2 -o json
  %[1]s consume orders --header source=web --from-timestamp 2026-01-31T12:00:00Z --to-timestamp 2026-01-31T13:00:00Z
  %[1]s consume orders --follow --group billing -o json
  %[1]s consume orders --queue workers --count 1`, s.Program),
		Args:              topicArgument,
		ValidArgsFunction: completeTopic(s),
		RunE: func(cmd *cobra.Command, args []string) error {
			isSet := cmd.Flags().Changed
			if err := cmp.Or(o.search.complete(isSet), o.validateQueue(isSet), o.validate(isSet("group-protocol"))); err != nil {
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
	flags.StringVar(&o.queue, "queue", "", "take the records from this share group, and so away from its applications")
	flags.StringVar(&o.ack, "ack", acceptAck, "with --queue, what happens to a printed record: accept, release or reject")
	flags.StringVar(&o.isolation, "isolation-level", readCommitted, "read_committed skips aborted records and stops at an open transaction; read_uncommitted prints both")
	flags.StringSliceVar(&o.printer.fields, "show", nil, "fields to print before the value, separated by tabs: "+strings.Join(fieldNames, ", "))
	flags.BoolVar(&o.printer.raw, "raw", false, "print keys, headers and values without escaping")
	o.search.addFlags(flags)
	o.printer.format.AddFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("from-beginning", "offset", "tail")
	cmd.MarkFlagsMutuallyExclusive("key", "key-base64")
	cmd.MarkFlagsMutuallyExclusive("output", "show")
	cmd.MarkFlagsMutuallyExclusive("output", "raw")
	session.CompleteValues(cmd, map[string][]string{
		"show": fieldNames, "group-protocol": {classicProtocol, consumerProtocol},
		"isolation-level": {readCommitted, readUncommitted}, "ack": slices.Sorted(maps.Keys(acks)),
		"partitioner": keyHashNames, "key": nil, "key-base64": nil, "header": nil, "from-timestamp": nil, "to-timestamp": nil, "max-lateness": nil,
	})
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

func (o *consumeOptions) validateQueue(isSet func(flag string) bool) error {
	conflicts := []string{"group", "partition", "from-beginning", "offset", "tail", "isolation-level"}
	conflict := slices.IndexFunc(conflicts, isSet)
	switch _, known := acks[o.ack]; {
	case !isSet("queue") && isSet("ack"):
		return session.Usagef("--ack needs --queue")
	case !isSet("queue"):
	case strings.TrimSpace(o.queue) == "":
		return session.Usagef("--queue needs the name of a share group")
	case conflict >= 0:
		return session.Usagef("the group selects the records, so --queue cannot be combined with --%s", conflicts[conflict])
	case !known:
		return session.Usagef("--ack must be accept, release or reject")
	case acks[o.ack].status == kgo.AckRelease && o.count != 1:
		return session.Usagef("--ack release needs --count 1, because the record would return until it has no attempts left")
	case acks[o.ack].status == kgo.AckReject && o.count == unset:
		return session.Usagef("--ack reject needs --count, so that it does not reject the whole queue by accident")
	case !isSet("ack") && o.count == unset:
		return session.Usagef("--queue needs --count or --ack accept, because the group's applications lose every printed record, " +
			"even one that a pipe discards")
	}
	return nil
}

// groupID returns the value of --group or --queue.
func (o *consumeOptions) groupID() string { return cmp.Or(o.group, o.queue) }

func (o *consumeOptions) run(ctx context.Context, s *session.Session, name string) error {
	t, err := connect(ctx, s, name)
	if err != nil {
		return err
	}
	defer t.close()
	o.printer.out = s.Out
	c := &consumer{consumeOptions: o, topic: t}
	switch {
	case o.queue != "":
		err = c.consumeQueue(ctx)
	case o.joins():
		err = c.consumeAsMember(ctx)
	default:
		err = c.consumeDirectly(ctx)
	}
	if o.printer.escaped {
		fmt.Fprintln(s.ErrOut, "Control characters or invalid UTF-8 were escaped; use --raw or -o json for the exact bytes.")
	}
	if errors.Is(err, context.Canceled) && o.follow {
		return nil // An interrupt is how --follow ends.
	}
	if err == nil && c.printed == 0 && !o.search.active() {
		fmt.Fprintln(s.ErrOut, "No records; --follow waits for new ones.")
	}
	return t.explain(err, hwv1alpha1.OperationRead, o.groupID())
}
