package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func (k kind) deleteCommand(s *session.Session) *cobra.Command {
	topics := selection{}
	cmd := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a " + k.noun + ", or only its offsets in some topics",
		Long: `Delete a ` + k.noun + ` with its offsets, or with --topic only its offsets there. The group must have no members.
The command shows the offsets and the command that restores them, and then asks for confirmation. The group's configs stay.

With ACLs, the principal needs Delete on the group, and with --topic also Read on the topics. Offsets in topics that it may
not Describe are deleted with the group, but are not shown.`,
		Example: fmt.Sprintf("  %[1]s %[2]s delete billing\n  %[1]s %[2]s delete billing --topic orders --dry-run", s.Program, k.command),
		Args: func(*cobra.Command, []string) error {
			for topic, partitions := range topics {
				if k == shareGroups && partitions != nil {
					return fmt.Errorf("a share group forgets only whole topics; for one partition, use reset --to-offset %s:%d=%s", topic, partitions[0], noOffsetText)
				}
			}
			return nil
		},
	}
	usage := "delete only the offsets in this topic, or in its partitions with TOPIC:0,1; can be repeated"
	if k == shareGroups {
		usage = "delete only the offsets in this topic; can be repeated"
	}
	topics.addFlag(s, cmd, usage)
	return k.bindChange(s, func(_ context.Context, r request, _ *kgo.Client, before stored) (*Change, error) {
		if before.missing != nil {
			return nil, before.missing
		}
		change, err := planDeletion(r.names[0], before.offsets, topics)
		if err != nil {
			return nil, fmt.Errorf("%w; to list them, run: %s", err, r.Suggest(k.command, r.names[0]))
		}
		return change, nil
	}, cmd)
}

// planDeletion deletes the whole group if nothing is selected.
func planDeletion(group string, current offsets, selected selection) (*Change, error) {
	change := &Change{Group: group, Action: DeleteOffsets, Offsets: []OffsetChange{}}
	if len(selected) == 0 {
		change.Action, selected = DeleteGroup, current.topics()
	}
	for _, topic := range selected.topics() {
		partitions := selected[topic]
		if partitions == nil {
			partitions = slices.Collect(maps.Keys(current[topic]))
		}
		if len(partitions) == 0 {
			return nil, fmt.Errorf("group %q has no offsets in topic %s", group, topic)
		}
		for _, partition := range slices.Compact(slices.Sorted(slices.Values(partitions))) {
			if _, found := current[topic][partition]; !found {
				return nil, fmt.Errorf("group %q has no offsets in %s/%d", group, topic, partition)
			}
			change.add(topic, partition, current.get(topic, partition), noOffset)
		}
	}
	return change, nil
}
