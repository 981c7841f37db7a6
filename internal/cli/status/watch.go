package status

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/cli/session"
)

// follow prints reports until ctx ends.
func (o *options) follow(ctx context.Context, s *session.Session, reader *Reader, l layout) error {
	printer := &watchPrinter{out: s.Out, errOut: s.ErrOut, format: o.format, layout: l}
	if screen, ok := session.ScreenOf(s.Out); ok && o.format == "" {
		printer.screen = &screen
	}
	show := func(snapshot *Snapshot) error { return printer.print(snapshot.Report) }
	return session.Watch(ctx, s, o.interval, reader.Read, show, printer.fail)
}

// watchPrinter redraws a terminal. Any other output gets a new report only when something has changed.
type watchPrinter struct {
	out, errOut io.Writer
	format      session.Format
	layout      layout
	screen      *session.Screen // nil for other output

	last    *Report
	lastErr string
}

func (p *watchPrinter) print(r *Report) error {
	unchanged := p.last != nil && p.lastErr == "" && reflect.DeepEqual(significant(p.last), significant(r))
	p.last, p.lastErr = r, ""
	if p.screen != nil {
		return p.redraw()
	}
	if unchanged {
		return nil
	}
	if p.format == session.YAML {
		fmt.Fprintln(p.out, "---")
	}
	return p.format.Print(p.out, r, func(w io.Writer) {
		fmt.Fprintln(w, "---", r.ObservedAt.Format(time.RFC3339))
		p.layout.render(w, r)
	})
}

func (p *watchPrinter) redraw() error {
	var text bytes.Buffer
	session.Field(&text, "Updated", p.last.ObservedAt.Format(time.RFC3339)+" (Ctrl-C to exit)")
	if p.lastErr != "" {
		session.Field(&text, "Stale", p.lastErr)
	}
	p.layout.render(&text, p.last)
	return p.screen.Draw(text.String())
}

func (p *watchPrinter) fail(err error) {
	repeated := p.lastErr == err.Error()
	p.lastErr = err.Error()
	if p.screen != nil && p.last != nil {
		_ = p.redraw() // The next print reports a broken terminal.
	} else if !repeated {
		fmt.Fprintf(p.errOut, "Retrying after an error: %s\n", session.Text(p.lastErr))
	}
}

// significant returns a copy of r without the values that change all the time.
func significant(r *Report) Report {
	c := *r
	c.ObservedAt, c.Nodes = time.Time{}, slices.Clone(r.Nodes)
	for i := range c.Nodes {
		c.Nodes[i].Disk = nil
	}
	if r.TieredStorage != nil {
		t := *r.TieredStorage
		c.TieredStorage, t.UploadsBehind = &t, slices.Clone(t.UploadsBehind)
		for i := range t.UploadsBehind {
			t.UploadsBehind[i].Message = ""
		}
	}
	return c
}
