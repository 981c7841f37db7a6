package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Listing is the output of list.
type Listing struct {
	// BackupTime is that of the current backup's metadata.
	BackupTime time.Time `json:"backupTime,omitzero"`
	// Points has the oldest first.
	Points []Point `json:"points"`
}

// selection has the flags that narrow list and verify.
type selection struct {
	at    moment
	topic string
}

func (sel *selection) addFlags(cmd *cobra.Command, atUsage, topicUsage string) {
	cmd.Flags().Var(&sel.at, "at", atUsage)
	cmd.Flags().StringVar(&sel.topic, "topic", "", topicUsage)
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("at", cobra.FixedCompletions([]string{latest}, cobra.ShellCompDirectiveNoFileComp)))
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("topic", cobra.NoFileCompletions))
}

func listCommand(s *session.Session) *cobra.Command {
	var (
		where  location
		sel    selection
		format session.Format
	)
	cmd := &cobra.Command{
		Use:   "list [REPLICASET]",
		Short: "List the restore points, with their topics and sizes",
		Long: `List the restore points, oldest first. TIME is the value for restore.at. A point has every record that was acknowledged
before its RECOVERY-POINT. Points share their objects, so the sizes do not add up.

  requested       created on request, and not thinned
  before a loss   the last before a topic was deleted, lost records or got another retention; not thinned
  omitted         the bucket lacked some records when the point was created
  damaged         an object has gone missing since

` + locationHelp + "\n\nThe exit code is 4 if a point that is shown is damaged.",
		Example: fmt.Sprintf(`  %[1]s backup list logs
  %[1]s backup list logs --topic orders
  %[1]s backup list -f logs.yaml --at latest`, s.Program),
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			return where.read(cmd.Context(), s, args, func(r reader) error { return runList(cmd.Context(), r, sel, format, s.Out) })
		},
	}
	sel.addFlags(cmd, "show the partitions in the last restore point at or before this time, or in the latest", "show only this Kafka topic")
	where.addFlags(cmd)
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func runList(ctx context.Context, r reader, sel selection, format session.Format, out io.Writer) error {
	listing, err := list(ctx, r, sel)
	if err != nil {
		return err
	}
	err = format.Print(out, listing, func(w io.Writer) {
		switch {
		case sel.at.set:
			writePoint(w, listing.Points[0])
		case sel.topic != "":
			writeHistory(w, listing.Points)
		default:
			writePoints(w, listing)
		}
	})
	if err == nil && slices.ContainsFunc(listing.Points, func(p Point) bool { return p.Damage != "" }) {
		return session.ErrProblem
	}
	return err
}

func list(ctx context.Context, r reader, sel selection) (Listing, error) {
	all, err := listPoints(ctx, r)
	if err != nil {
		return Listing{}, err
	}
	listing := Listing{BackupTime: timeOf(all.BackupAtMs), Points: []Point{}}
	switch {
	case sel.at.set:
		content, err := sel.read(ctx, r, all.Points)
		if err != nil {
			return listing, err
		}
		listing.Points = append(listing.Points, withTopics(content, sel.topic))
	case sel.topic != "":
		contents, err := history(ctx, r, all.Points, sel.topic)
		if err != nil {
			return listing, err
		} else if len(contents) == 0 {
			return listing, unknownTopic(all.Points, sel.topic)
		}
		for _, content := range contents {
			listing.Points = append(listing.Points, withTopics(content, sel.topic))
		}
	default:
		for _, p := range all.Points {
			listing.Points = append(listing.Points, pointOf(p))
		}
	}
	return listing, nil
}

// read returns the selected point. It has the selected topic, unless it is invalid.
func (sel selection) read(ctx context.Context, r reader, all []nodeapi.RestorePoint) (nodeapi.RestorePointContent, error) {
	p, err := choose(all, sel.at.Time)
	if err != nil {
		return nodeapi.RestorePointContent{}, err
	}
	content, err := describe(ctx, r, p)
	if err == nil && sel.topic != "" && content.Invalid == "" && len(selectTopics(content, sel.topic)) == 0 {
		err = fmt.Errorf("restore point %s has no topic %q; backup list --topic shows the points that have it", stamp(timeOf(p.AtMs)), sel.topic)
	}
	return content, err
}

func unknownTopic(all []nodeapi.RestorePoint, topic string) error {
	if len(all) == 0 {
		return errors.New(noPoints)
	}
	return fmt.Errorf("no restore point up to %s has a topic %q; backup list --at shows a point's topics", stamp(timeOf(all[len(all)-1].AtMs)), topic)
}

func writePoints(w io.Writer, listing Listing) {
	if len(listing.Points) == 0 {
		fmt.Fprintf(w, "The current backup is from %s. It has no restore points; spec.tieredStorage.backup.keep adds them.\n", stamp(listing.BackupTime))
		return
	}
	table := session.NewTable(w, "TIME", "RECOVERY-POINT", "TOPICS", "SIZE", "NOTES")
	for _, p := range listing.Points {
		table.Row(stamp(p.Time), stamp(p.RecoveryPoint), p.TopicCount, session.Bytes(p.Bytes), p.notes())
	}
	table.Flush()
	fmt.Fprintf(w, "\nCurrent backup: %s\n", cmp.Or(stamp(listing.BackupTime), "none"))
	writeProblems(w, listing.Points...)
}

func writeHistory(w io.Writer, points []Point) {
	table := session.NewTable(w, "TIME", "RECOVERY-POINT", "TOPIC-ID", "PARTITIONS", "OFFSETS", "SIZE", "NOTES")
	for _, p := range points {
		at, recovery := stamp(p.Time), stamp(p.RecoveryPoint)
		switch {
		case len(p.Topics) == 0:
			table.Row(at, recovery, "", "", "", "", p.notes())
		case p.Topics[0].Erased:
			table.Row(at, recovery, p.Topics[0].ID, "", "", "", "erased")
		default:
			var offsets ident.Offset
			var bytes int64
			for _, part := range p.Topics[0].Partitions {
				offsets, bytes = offsets+part.End-part.Start, bytes+part.Bytes
			}
			table.Row(at, recovery, p.Topics[0].ID, len(p.Topics[0].Partitions), offsets, session.Bytes(bytes), p.notes())
		}
	}
	table.Flush()
	writeProblems(w, points...)
}

func writeHeader(w io.Writer, p Point) {
	session.Field(w, "Time", stamp(p.Time))
	session.Field(w, "Complete to", cmp.Or(stamp(p.RecoveryPoint), "unknown"))
}

func writePoint(w io.Writer, p Point) {
	writeHeader(w, p)
	session.Field(w, "Size", session.Bytes(p.Bytes)+" in "+session.Count(p.TopicCount, "topic"))
	session.Field(w, "Notes", cmp.Or(p.notes(), session.None))
	fmt.Fprintln(w)
	table := session.NewTable(w, "TOPIC", "PARTITION", "START", "END", "SIZE", "NOTES")
	for _, t := range p.Topics {
		if t.Erased {
			table.Row(t.Name, "", "", "", "", "erased")
		}
		for _, part := range t.Partitions {
			if part.Omitted {
				table.Row(t.Name, part.Index, "", "", "", "omitted")
			} else {
				table.Row(t.Name, part.Index, part.Start, part.End, session.Bytes(part.Bytes), "")
			}
		}
	}
	table.Flush()
	writeProblems(w, p)
}

func writeProblems(w io.Writer, points ...Point) {
	var problems []string
	for _, p := range points {
		if p.Omitted != "" {
			problems = append(problems, stamp(p.Time)+" omits "+p.Omitted)
		}
		if p.Damage != "" {
			problems = append(problems, stamp(p.Time)+" is damaged: "+p.Damage)
		}
	}
	session.Section(w, "Problems", problems)
}
