package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// fakeBackup verifies 10 offsets in each step.
type fakeBackup struct {
	mu     sync.Mutex
	points []nodeapi.RestorePointContent
	// onVerify can change the backup and a step's result.
	onVerify func(pin string, step *nodeapi.PinVerification) error
}

func minute(n int) time.Time { return clitest.Now.Add(time.Duration(n) * time.Minute) }

// newBackup has points at the minutes 0, 1 and 2. The last lacks the topic orders.
func newBackup() *fakeBackup {
	b := &fakeBackup{}
	for n := range 3 {
		p := nodeapi.RestorePointContent{RestorePoint: nodeapi.RestorePoint{
			ID: stamp(minute(n)), AtMs: minute(n).UnixMilli(), RecoveryPointMs: minute(n).UnixMilli() - 1500, Topics: 2, Bytes: 2048, BeforeLoss: n == 1,
		}}
		p.Content = []nodeapi.RestorePointTopic{
			{Name: "events", ID: ident.UUID{1}, Partitions: []nodeapi.RestorePointPartition{{Pin: "e0", End: 30, Bytes: 300}}},
			{Name: "orders", ID: ident.UUID{2}, Partitions: []nodeapi.RestorePointPartition{{Pin: "o0", Start: 5, End: 30, Bytes: 300}, {Pin: "o1", End: 30, Bytes: 300}}},
		}[:2-n/2]
		b.points = append(b.points, p)
	}
	return b
}

func (b *fakeBackup) list(context.Context) (nodeapi.RestorePoints, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := nodeapi.RestorePoints{BackupAtMs: minute(3).UnixMilli()}
	for _, p := range b.points {
		all.Points = append(all.Points, p.RestorePoint)
	}
	return all, nil
}

func (b *fakeBackup) describe(_ context.Context, id string) (nodeapi.RestorePointContent, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.points {
		if p.ID == id {
			p.Content = slices.Clone(p.Content)
			return p, nil
		}
	}
	return nodeapi.RestorePointContent{}, errors.New("not in the backup")
}

func (b *fakeBackup) verify(_ context.Context, _ ident.TopicPartition, pin string, from ident.Offset) (step nodeapi.PinVerification, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if step = (nodeapi.PinVerification{Next: from + 10, Done: from == 20, Bytes: 100}); b.onVerify != nil {
		err = b.onVerify(pin, &step)
	}
	return step, err
}

func (b *fakeBackup) eraseOrders(point int) {
	b.points[point].Content[1] = nodeapi.RestorePointTopic{Name: "orders", ID: ident.UUID{2}, Erased: true}
}

func at(t time.Time) moment { return moment{t, true} }

// expect compares an exit code, and finds texts in the output and the error, regardless of their alignment.
func expect(t *testing.T, out string, err error, code int, texts ...string) {
	t.Helper()
	if err != nil {
		out += "\n" + err.Error()
	}
	if got := session.ExitCode(err); got != code {
		t.Errorf("exit code %d, want %d:\n%s", got, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			t.Errorf("%q is not in:\n%s", text, out)
		}
	}
}

func TestList(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakeBackup)
		sel    selection
		code   int
		want   []string
	}{
		"all points": {want: []string{"2026-01-02T03:05:05Z 2026-01-02T03:05:03Z 2 2.0 KiB before a loss", "Current backup: 2026-01-02T03:07:05Z"}},
		"no points":  {change: func(b *fakeBackup) { b.points = nil }, want: []string{"backup.keep adds them"}},
		"problems are escaped": {
			change: func(b *fakeBackup) {
				b.points[0].Damage, b.points[0].Omitted, b.points[0].RequestedAtMs = "a\x1b[2J", "b-0", 1
			},
			code: session.ExitProblem, want: []string{"requested, omitted, damaged", `is damaged: a\x1b[2J`, "omits b-0"},
		},
		"the point at or before a time": {sel: selection{at: at(minute(2).Add(-time.Second))}, want: []string{"Time: 2026-01-02T03:05:05Z", "orders 0 5 30 300 B"}},
		"the point at its own time":     {sel: selection{at: at(minute(0))}, want: []string{"Time: 2026-01-02T03:04:05Z"}},
		"the latest point":              {sel: selection{at: moment{set: true}}, want: []string{"Time: 2026-01-02T03:06:05Z"}},
		"too early":                     {sel: selection{at: at(minute(-1))}, code: session.ExitError, want: []string{"the oldest is 2026-01-02T03:04:05Z"}},
		"a topic": {
			change: func(b *fakeBackup) { b.eraseOrders(0) }, sel: selection{topic: "orders"},
			want: []string{"- - - erased", "AgAAAAAAAAAAAAAAAAAAAA 2 55 600 B before a loss"},
		},
		"a point that may have the topic": {
			change: func(b *fakeBackup) { b.points[2].Content, b.points[2].Invalid = nil, "the index is corrupt" }, sel: selection{topic: "orders"},
			code: session.ExitProblem, want: []string{"2026-01-02T03:06:05Z is damaged: the index is corrupt"},
		},
		"an unknown topic":        {sel: selection{topic: "order"}, code: session.ExitError, want: []string{`has a topic "order"`}},
		"a topic in other points": {sel: selection{at(minute(2)), "orders"}, code: session.ExitError, want: []string{`has no topic "orders"`}},
	} {
		t.Run(name, func(t *testing.T) {
			b, out := newBackup(), &strings.Builder{}
			if c.change != nil {
				c.change(b)
			}
			err := runList(t.Context(), b, c.sel, "", out)
			expect(t, out.String(), err, c.code, c.want...)
		})
	}
}

func TestHistorySkipsAPointThatIsThinnedMeanwhile(t *testing.T) {
	b := newBackup()
	all, _ := b.list(t.Context())
	b.points = b.points[1:]
	if contents, err := history(t.Context(), b, all.Points, "orders"); err != nil || len(contents) != 1 || contents[0].ID != all.Points[1].ID {
		t.Errorf("got %v and %v, want only the second point", contents, err)
	}
}

func TestVerify(t *testing.T) {
	corrupt := func(b *fakeBackup, also func()) {
		b.onVerify = func(pin string, step *nodeapi.PinVerification) error {
			if pin == "o1" && step.Next == 20 {
				step.Invalid = []string{"offsets 10-19 are missing"}
				also()
			}
			return nil
		}
	}
	for name, c := range map[string]struct {
		change func(*fakeBackup)
		topic  string
		result Result
		code   int
		want   string
	}{
		"intact":               {func(*fakeBackup) {}, "", Intact, session.ExitOK, "900 B in 3 partitions"},
		"corrupt":              {func(b *fakeBackup) { corrupt(b, func() {}) }, "", Damaged, session.ExitProblem, "orders-1: offsets 10-19 are missing"},
		"another topic":        {func(b *fakeBackup) { corrupt(b, func() {}) }, "events", Intact, session.ExitOK, "300 B in 1 partition"},
		"corrupt metadata":     {func(b *fakeBackup) { b.points[1].Invalid = "wrong checksum" }, "", Damaged, session.ExitProblem, "wrong checksum"},
		"omitted partition":    {func(b *fakeBackup) { b.points[1].Content[1].Partitions[1].Pin = "" }, "orders", Incomplete, session.ExitProblem, "orders-1: the point omits"},
		"omitted records":      {func(b *fakeBackup) { b.points[1].Omitted = "orders-0 offsets 0-4" }, "", Incomplete, session.ExitProblem, "omits orders-0 offsets 0-4"},
		"thinned meanwhile":    {func(b *fakeBackup) { corrupt(b, func() { b.points = b.points[2:] }) }, "", Removed, session.ExitError, "which is no damage"},
		"erased meanwhile":     {func(b *fakeBackup) { corrupt(b, func() { b.eraseOrders(1) }) }, "", Intact, session.ExitOK, "Erased topics: - orders"},
		"only an erased topic": {func(b *fakeBackup) { b.eraseOrders(1) }, "orders", "", session.ExitError, "nothing to verify"},
		"the store fails": {func(b *fakeBackup) {
			b.onVerify = func(string, *nodeapi.PinVerification) error { return io.ErrUnexpectedEOF }
		}, "events", "", session.ExitError, "verify events-0: unexpected EOF"},
		"no progress": {func(b *fakeBackup) {
			b.onVerify = func(_ string, step *nodeapi.PinVerification) error { step.Next = 0; return nil }
		}, "", "", session.ExitError, "no progress"},
	} {
		t.Run(name, func(t *testing.T) {
			run := func(format session.Format) (string, error) {
				b, out := newBackup(), &strings.Builder{}
				c.change(b)
				err := runVerify(t.Context(), b, selection{at(minute(1)), c.topic}, format, out, io.Discard)
				return out.String(), err
			}
			out, err := run("")
			expect(t, out, err, c.code, c.want)
			var v Verification
			if out, _ = run(session.JSON); out != "" {
				if err := json.Unmarshal([]byte(out), &v); err != nil {
					t.Fatal(err)
				}
			}
			if v.Result != c.result || (len(v.Findings) > 0) != (c.code == session.ExitProblem) {
				t.Errorf("want the result %q in:\n%s", c.result, out)
			}
		})
	}
}
