package deadletters

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// List is the output of dead-letters.
type List struct {
	Queue string `json:"queue"`
	// DeadLetterTopic is empty if the queue has none.
	DeadLetterTopic string   `json:"deadLetterTopic"`
	Letters         []Letter `json:"letters"`
	// Unlisted is as of the start of the command, and ignores the filters.
	Unlisted []Unlisted `json:"unlisted,omitempty"`
}

// ListCommand returns the dead-letters command. completeQueue completes its argument.
func ListCommand(s *session.Session, completeQueue cobra.CompletionFunc) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:     "dead-letters GROUP",
		Aliases: []string{"dlq"},
		Short:   "List a queue's dead letters with their cause and origin",
		Long: `List the dead letters of a share group that have not been redriven, oldest first. ID is the partition and offset in the
dead-letter topic, and ORIGIN the topic, partition and offset of the record. CAUSE is rejected if a consumer rejected the
record, and exhausted if it reached the delivery limit. COPY shows whether the letter has the record's content.

A group without a dead-letter topic archives such records where they are. They are listed too, with their origin as the ID,
until they are redriven or their topic deletes them. The exit code is 4 if more were archived than can be listed.

With ACLs, the principal needs either DescribeConfigs on the group or --from-topic. Archived records need Describe on the
group and their topic. A dead-letter topic needs Read, and Describe on the group GROUP.redrive.`,
		Example:           fmt.Sprintf("  %[1]s queues dead-letters workers\n  %[1]s queues dead-letters workers --cause exhausted --from-timestamp 2h -o json", s.Program),
		ValidArgsFunction: completeQueue,
	}
	format.AddFlag(cmd)
	return bind(s, cmd, func(_ context.Context, q *queue, selected []Letter) error { return q.printLetters(format, selected) })
}

func (q *queue) printLetters(format session.Format, selected []Letter) error {
	list := List{q.name, q.topic, selected, q.unlisted}
	err := format.Print(q.Out, list, func(w io.Writer) { renderLetters(w, selected, len(selected)) })
	if len(selected) > 0 && format == "" {
		first := selected[0].ID
		read := []string{"consume", cmp.Or(first.Topic, q.topic), "-p", fmt.Sprint(first.Partition), "--offset", fmt.Sprint(first.Offset), "-c", "1"}
		fmt.Fprintf(q.ErrOut, "To read the first, run: %s\nTo send them back, see: %s queues redrive --help\n",
			q.Suggest(append(read, q.ClientArgs()...)...), q.Program)
	}
	return cmp.Or(err, q.Warn(list.warnings()))
}

// RedriveCommand returns the redrive command. completeQueue completes its argument.
func RedriveCommand(s *session.Session, completeQueue cobra.CompletionFunc) *cobra.Command {
	var o redriveOptions
	cmd := &cobra.Command{
		Use:   "redrive GROUP",
		Short: "Send a queue's dead letters back to be processed",
		Long: `Write the record of each dead letter to its topic again, after confirmation. The queue's consumers may keep running. The flags
select some letters, as for dead-letters. For a letter without a copy, the record is read from its topic.

Every group on a topic receives what is written to it, so the command stops if another group reads the topic. To spare that
group a duplicate, create a retry topic, subscribe only this queue's consumers to it, and pass --to-topic. A compacted topic is
never a destination. Each record gets the headers ` + groupHeader + ` and ` + originHeader + `.

The dead letters stay in their topic, and the consumer group GROUP.redrive records which are redriven. An archived record
leaves the list instead. Repeating the command sends only the rest.
An interruption loses none, but a crash can send up to ` + fmt.Sprint(lettersPerBatch) + ` twice. The exit code is 4 if
letters were skipped, for example because retention has deleted a record that has no copy.

With ACLs, the principal needs those of dead-letters, Describe on the group, Read on the queue's topics, and Write on the
destination. It also needs Read on the group GROUP.redrive for a dead-letter topic, and on the group for archived records.`,
		Example: fmt.Sprintf(`  %[1]s queues redrive workers --dry-run
  %[1]s queues redrive workers --id 0/17 --id 0/21
  %[1]s queues redrive workers --cause exhausted --to-topic jobs.retry --yes`, s.Program),
		ValidArgsFunction: completeQueue,
	}
	o.AddFlags(cmd)
	topicFlag(s, cmd, &o.toTopic, "to-topic", "send the records to this `topic`, which the queue must consume (default: the topic of each record)")
	cmd.Flags().BoolVar(&o.allowDuplicates, "allow-duplicates", false, "send the records even if other groups read the destination, and so receive them too")
	return bind(s, cmd, o.run)
}

// bind adds the argument and the filter's flags to cmd, and calls run with the selected letters.
func bind(s *session.Session, cmd *cobra.Command, run func(context.Context, *queue, []Letter) error) *cobra.Command {
	var f filter
	var fromTopic string
	flags := cmd.Flags()
	flags.Func("id", "only the letter with this `ID`; can be repeated", f.addID)
	flags.Func("cause", "only the letters with this `cause`: rejected or exhausted", f.setCause)
	topicFlag(s, cmd, &f.topic, "topic", "only the letters whose origin is this `topic`")
	flags.Var(&f.from, "from-timestamp", "only the letters from this time on: "+session.TimeForms)
	flags.Var(&f.to, "to-timestamp", "only the letters before this time")
	flags.Func("count", "only this `number` of letters, the oldest", f.setCount)
	flags.BoolVar(&f.redriven, "include-redriven", false, "also the letters that have been redriven")
	topicFlag(s, cmd, &fromTopic, "from-topic", "read only this dead-letter `topic` (default: the one in the group's config, and the archived records)")
	session.CompleteValues(cmd, map[string][]string{
		"cause": {string(Rejected), string(Exhausted)}, "id": nil, "from-timestamp": nil, "to-timestamp": nil, "count": nil,
	})
	cmd.Args = session.GroupArgument
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		connecting, cancel := s.WithTimeout(ctx)
		defer cancel()
		return s.WithKafka(connecting, func(c *session.Cluster, client *kgo.Client) error {
			q := &queue{reader: reader{s, c, client}, name: args[0], topic: fromTopic, resumable: f.count == 0 && !f.redriven}
			letters, err := q.scan(ctx, f.readsRedriven())
			if err != nil {
				return err
			}
			if letters, err = f.apply(letters); err != nil {
				return err
			}
			return run(ctx, q, letters)
		})
	}
	return s.BindClient(cmd)
}

// topicFlag rejects an empty value, which would select everything or another destination.
func topicFlag(s *session.Session, cmd *cobra.Command, target *string, name, usage string) {
	cmd.Flags().Func(name, usage, func(value string) error {
		*target = value
		return topicname.Check(value)
	})
	utilruntime.Must(cmd.RegisterFlagCompletionFunc(name, s.CompleteTopics()))
}
