package mirror

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Omissions is the output of the omitted command.
type Omissions struct {
	Topics []string `json:"topics"`
	Groups []string `json:"groups"`
	// More counts the names beyond the limit of the lists.
	More int `json:"more,omitempty"`
	// Unmatched names the patterns that match nothing.
	Unmatched []string `json:"unmatched,omitempty"`
}

func omittedCommand(s *session.Session) *cobra.Command {
	var format session.Format
	cmd := &cobra.Command{
		Use:   "omitted [NAME]",
		Short: "List the source's topics and groups that a Mirror leaves out",
		Long: `Have a broker list up to 10,000 topics and 10,000 groups of the source that the Mirror does not select, and
show the patterns that match nothing. The source hides the names that the Mirror's principal may not describe.

The exit code is 4 if a pattern matches nothing.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return omitted(cmd.Context(), s, format, args) },
	}
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func omitted(ctx context.Context, s *session.Session, format session.Format, args []string) error {
	m, err := open(ctx, s, args)
	if err != nil {
		return err
	}
	defer m.cluster.Close()
	source, err := m.listOmitted(ctx)
	if err != nil {
		return fmt.Errorf("list the source of Mirror %s: %w; its status.notices has the last result", m.Name, err)
	}
	o := Omissions{
		Topics: append([]string{}, source.Topics.Names...), Groups: append([]string{}, source.Groups.Names...),
		Unmatched: m.spec.Unmatched(source, m.topics),
	}
	o.More = source.Topics.Count + source.Groups.Count - len(o.Topics) - len(o.Groups)
	if err := format.Print(s.Out, o, o.write); err != nil || len(o.Unmatched) == 0 {
		return err
	}
	return session.ErrProblem
}

func (m *subject) listOmitted(ctx context.Context) (o nodeapi.MirrorOmitted, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	o, err = session.ListSource[nodeapi.MirrorOmitted](ctx, m.cluster, m.observed, nodeapi.MirrorOmittedPath, m.Name)
	if o.Problem != nil {
		return o, o.Problem
	}
	return o, err
}

func (o Omissions) write(w io.Writer) {
	if len(o.Topics)+len(o.Groups) == 0 {
		fmt.Fprintln(w, "The Mirror selects all topics and groups that the source lists.")
	} else {
		table := session.NewTable(w, "KIND", "NAME")
		for _, name := range o.Topics {
			table.Row("topic", name)
		}
		for _, id := range o.Groups {
			table.Row("group", id)
		}
		table.Flush()
	}
	if o.More > 0 {
		fmt.Fprintf(w, "and %d more\n", o.More)
	}
	session.Section(w, "Patterns that match nothing", o.Unmatched)
}
