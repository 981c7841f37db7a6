package groups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

type resetOptions struct {
	target   target
	topics   selection
	allowNew bool
}

func (k kind) resetCommand(s *session.Session) *cobra.Command {
	o := resetOptions{topics: selection{}}
	var to string
	var toOffsets []string
	var shift int64
	cmd := &cobra.Command{
		Use:     "reset GROUP",
		Aliases: []string{"seek"},
		Short:   "Reset the offsets of a " + k.noun,
		Long: `Move a ` + k.noun + ` to the start, the end, a time or an offset, or shift it. The group must have no members.
The command shows the change and the command that undoes it, and then asks for confirmation.

Without --topic, it resets every topic in which the group has offsets. A time selects the first record at or after it, or
else the end. A shift stops at the start and the end of the log.

With ACLs, the principal needs Read on the group and the topics.`,
		Example: fmt.Sprintf(`  %[1]s %[2]s reset billing --to start --dry-run
  %[1]s %[2]s reset billing --to 2026-01-31T12:00:00Z --topic orders
  %[1]s %[2]s reset billing --shift-by 1 --topic orders:3
  %[1]s %[2]s reset billing --to-offset orders:0=1200,1=980 --yes
  %[1]s %[2]s reset new-group --to end --topic orders --allow-new-topics`, s.Program, k.command),
		Args: func(cmd *cobra.Command, _ []string) (err error) {
			switch isSet := cmd.Flags().Changed; {
			case isSet("to"):
				o.target, err = parseTo(to, time.Now())
			case isSet("to-offset"):
				o.target, err = parseToOffsets(toOffsets)
			case isSet("shift-by"):
				o.target = target{mode: byShift, value: shift}
			default:
				err = errors.New("choose the new offsets with --to, --to-offset or --shift-by")
			}
			if o.target.mode == toListed && len(o.topics) > 0 {
				err = errors.New("--to-offset already names the partitions; omit --topic")
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&to, "to", "", "start, end, "+session.TimeForms)
	flags.StringArrayVar(&toOffsets, "to-offset", nil, "an offset for all selected partitions, or TOPIC:PARTITION=OFFSET,... for each, where the offset "+noOffsetText+" unsets it; can be repeated")
	flags.Int64Var(&shift, "shift-by", 0, "skip this many offsets, or replay them if it is negative")
	flags.BoolVar(&o.allowNew, "allow-new-topics", false, "allow a --topic in which the group has no offsets, and create the group if necessary")
	o.topics.addFlag(s, cmd, "reset only this topic, or its partitions with TOPIC:0,1; can be repeated")
	cmd.MarkFlagsMutuallyExclusive("to", "to-offset", "shift-by")
	session.CompleteValues(cmd, map[string][]string{"to": {"start", "end"}, "to-offset": nil, "shift-by": nil})
	return k.bindChange(s, o.plan, cmd)
}

func (o *resetOptions) plan(ctx context.Context, r request, client *kgo.Client, before stored) (*Change, error) {
	selected, err := o.selected(r.names[0], before)
	if err != nil {
		return nil, err
	}
	partitions, err := r.partitions(ctx, client, selected)
	if err != nil {
		return nil, err
	}
	logs, err := o.target.readLogs(ctx, client, partitions)
	if err != nil {
		return nil, fmt.Errorf("%w\nNothing was changed. Leave out the partitions that are offline with --topic, or for the cause, run: %s", err, r.Suggest("status"))
	}
	change, err := o.target.plan(r.names[0], partitions, before.offsets, logs)
	if err == nil && before.missing != nil {
		change.Notes = append(change.Notes, "The group was not found, so this creates it.")
	}
	return change, err
}

// selected rejects a group or a topic that is new, unless that is intended, because it is more likely a mistyped name.
func (o *resetOptions) selected(group string, before stored) (selection, error) {
	switch {
	case o.target.mode == toListed:
		return o.target.listedPartitions(), nil
	case before.missing != nil && !o.allowNew:
		return nil, fmt.Errorf("%w\nTo create it, add --topic and --allow-new-topics", before.missing)
	case len(o.topics) == 0 && len(before.offsets) == 0:
		return nil, fmt.Errorf("group %q has no offsets; add --topic and --allow-new-topics", group)
	case len(o.topics) == 0:
		return before.offsets.topics(), nil
	}
	for _, topic := range o.topics.topics() {
		if before.offsets[topic] == nil && !o.allowNew {
			return nil, fmt.Errorf("group %q has no offsets in topic %s; check the name, or add --allow-new-topics", group, topic)
		}
	}
	return o.topics, nil
}

// readLogs reads the ends before the offsets of a time, so that no record fits between the 2 results.
func (t target) readLogs(ctx context.Context, client *kgo.Client, partitions kadm.TopicsSet) (l logs, err error) {
	if t.mode != toEnd {
		l.starts, err = session.ListOffsets(ctx, client, partitions, session.LogStart)
	}
	if err == nil && t.mode != toStart {
		l.ends, err = session.ListOffsets(ctx, client, partitions, session.LogEnd)
	}
	if err == nil && t.mode == toTime {
		l.atTime, err = session.ListOffsets(ctx, client, partitions, t.value)
	}
	return l, err
}
