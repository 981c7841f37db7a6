package activity

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// watchInterval is the pause between the updates of --watch.
const watchInterval = 2 * time.Second

var sortKeys = map[string]func(*Row) float64{
	"load":        (*Row).Load,
	"in":          func(r *Row) float64 { return r.BytesIn },
	"out":         func(r *Row) float64 { return r.BytesOut },
	"records-in":  func(r *Row) float64 { return r.RecordsIn },
	"records-out": func(r *Row) float64 { return r.RecordsOut },
	"requests":    func(r *Row) float64 { return r.Requests },
	"errors":      func(r *Row) float64 { return r.Errors },
	"throttled":   func(r *Row) float64 { return r.Throttled },
	"latency":     func(r *Row) float64 { return r.MeanLatency },
}

type topOptions struct {
	by     Subject
	sortBy string
	limit  int
	watch  bool
	zones  bool
	price  Price
	format session.Format
}

// TopCommand returns the top command.
func TopCommand(s *session.Session) *cobra.Command {
	o := &topOptions{}
	cmd := &cobra.Command{
		Use:   "top [client|topic|user|group|broker]",
		Short: "Show which clients, topics, users, groups or brokers have the most load",
		Long: `Show the load of the last 5 to 10 s, heaviest first, by client unless you name something else. Replication is included only with --zones.

The default order counts each request like 8 KiB of records. RECORDS-OUT counts offsets, so it includes transaction markers and the gaps of a compacted topic. LATENCY is the mean time from the last byte of a request until its response is ready, without the requests that wait by design, such as Fetch.

A Fetch request names no group, so it counts for the group that has a member with its client id, host and topic: "a or b" if there are several, "a?" if only the host differs, and (none) if there is none. (other) is the sum of the lightest rows, if a broker has more than it keeps.

--zones shows the bytes of records that cross zones, those whose zone is unknown, and those that stay local. It names the changes that would save some, and with --price-per-gb their cost in 30 days at the current rates. A client's zone comes from spec.rack.clientZones, or else from a consumer's client.rack. The rows of groups have only reads.

The exit code is 4 if a broker is missing from the report.`,
		Example:   fmt.Sprintf("  %[1]s top\n  %[1]s top topic --watch\n  %[1]s top --zones --price-per-gb 0.02\n  %[1]s top user --sort-by errors -o json", s.Program),
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: []string{string(Clients), string(Topics), string(Users), string(Groups), string(Brokers)},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(cmd.Context(), s)
		},
	}
	keys := slices.Sorted(maps.Keys(sortKeys))
	cmd.Flags().StringVar(&o.sortBy, "sort-by", "load", "column to sort by: "+strings.Join(keys, ", "))
	cmd.Flags().IntVar(&o.limit, "limit", 20, "number of rows to show; 0 shows all")
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "update the output every 2 s until interrupted")
	cmd.Flags().BoolVar(&o.zones, "zones", false, "show the traffic across zones, and what would reduce it")
	o.price.AddFlag(cmd)
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("sort-by", cobra.FixedCompletions(keys, cobra.ShellCompDirectiveNoFileComp)))
	o.format.AddFlag(cmd)
	return s.BindClient(cmd)
}

func (o *topOptions) complete(args []string) error {
	o.by = Clients
	if len(args) > 0 {
		o.by = Subject(strings.TrimSuffix(args[0], "s"))
	}
	switch {
	case dimensions[o.by] == "":
		return session.Usagef("cannot show the load by %q; use client, topic, user, group or broker", args[0])
	case sortKeys[o.sortBy] == nil:
		return session.Usagef("cannot sort by %q; use one of %s", o.sortBy, strings.Join(slices.Sorted(maps.Keys(sortKeys)), ", "))
	case o.limit < 0:
		return session.Usagef("--limit must not be negative; 0 shows all rows")
	case o.price > 0 && !o.zones:
		return session.Usagef("--price-per-gb applies to the traffic across zones; add --zones")
	case o.zones && o.sortBy != "load":
		return session.Usagef("--zones sorts by the traffic across zones; omit --sort-by")
	}
	return nil
}

func (o *topOptions) collect(ctx context.Context, client *kgo.Client) (*Top, error) {
	if o.zones {
		return CollectZones(ctx, client, o.by, o.price)
	}
	return CollectTop(ctx, client, o.by)
}

func (o *topOptions) run(ctx context.Context, s *session.Session) error {
	bounded, cancel := s.WithTimeout(ctx)
	defer cancel()
	return s.WithKafka(bounded, func(_ *session.Cluster, client *kgo.Client) error {
		if o.watch {
			return o.follow(ctx, s, client)
		}
		top, err := o.collect(bounded, client)
		if err != nil {
			return err
		}
		if err := o.print(s.Out, top); err != nil {
			return err
		}
		return s.Warn(top.Problems)
	})
}

func (o *topOptions) print(w io.Writer, top *Top) error {
	key, all := sortKeys[o.sortBy], len(top.Rows)
	slices.SortStableFunc(top.Rows, func(a, b Row) int { return cmp.Compare(key(&b), key(&a)) })
	top.Rows = top.Rows[:min(all, cmp.Or(o.limit, all))]
	top.Omitted = all - len(top.Rows)
	return o.format.Print(w, top, func(w io.Writer) { renderTop(w, top) })
}

// follow prints reports until ctx ends.
func (o *topOptions) follow(ctx context.Context, s *session.Session, client *kgo.Client) error {
	return session.Watch(ctx, s, watchInterval,
		func(ctx context.Context) (*Top, error) { return o.collect(ctx, client) },
		func(top *Top) error { return o.update(s, top) },
		func(err error) { fmt.Fprintln(s.ErrOut, "Retrying after an error:", session.Text(err.Error())) })
}

// update redraws a terminal, and appends to any other output.
func (o *topOptions) update(s *session.Session, top *Top) error {
	var out bytes.Buffer
	screen, isScreen := session.ScreenOf(s.Out)
	switch o.format {
	case "":
		fmt.Fprintln(&out, "---", top.ObservedAt.Format(time.RFC3339))
		for _, problem := range top.Problems {
			session.Wrap(&out, "warning: ", problem)
		}
	case session.YAML:
		fmt.Fprintln(&out, "---")
	}
	if err := o.print(&out, top); err != nil {
		return err
	}
	if isScreen && o.format == "" {
		return screen.Draw(out.String())
	}
	_, err := out.WriteTo(s.Out)
	return err
}
