package audit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Interval is the time between calls of [Trail.Flush].
const Interval = time.Minute

// Limits of the different subjects in one Interval.
const (
	maxPerSource = 100
	maxSubjects  = 1000
)

// Trail is the audit trail of a node. It is safe for concurrent use.
type Trail struct {
	handler slog.Handler
	deleted func(nodeapi.Deletion)
	// denials includes the rejected changes.
	logins, denials, misdirected, deletions *summary
	commits                                 *commits
	deletionCount                           atomic.Uint64
	// queued is closed when the latest function of Queue has returned.
	queued atomic.Pointer[chan struct{}]
}

// New returns a Trail that writes to logger at any level, and passes the deletions of clients to deleted.
func New(logger *slog.Logger, deleted func(nodeapi.Deletion)) *Trail {
	return &Trail{
		handler: logger.Handler(), deleted: deleted, commits: newCommits(),
		logins: newSummary(maxPerSource, maxSubjects), denials: newSummary(maxPerSource, maxSubjects),
		misdirected: newSummary(maxPerSource, maxSubjects), deletions: newSummary(maxPerSource, maxSubjects),
	}
}

// Discard returns a Trail without an output.
func Discard() *Trail { return New(slog.New(slog.DiscardHandler), func(nodeapi.Deletion) {}) }

// Rejected records a failed login, or a connection for which a listener had no room.
func (t *Trail) Rejected(r wire.Rejection) {
	l := line{subject: subject{
		event: eventLogin, outcome: outcomeRejected, principal: r.Principal, host: wire.HostOf(r.RemoteAddr),
		listener: string(r.Listener), mechanism: r.Mechanism,
	}, reason: r.Err.Error()}
	if failure, ok := errors.AsType[*wire.SASLError](r.Err); ok {
		l.reason = fmt.Sprint(failure.Cause)
	} else if r.Reason == wire.ClosedOverloaded {
		l.event = eventConnection
	}
	t.summarize(t.logins, &l, subject{event: l.event, host: l.host})
}

// Denied records a failed authorization check. served means that the request proceeds anyway.
func (t *Trail) Denied(a *wire.Access, reason string, served bool) {
	l := line{subject: subject{
		event: eventDenial, outcome: outcomeRejected, principal: a.Principal, host: a.Host, api: kmsg.NameForKey(a.Key),
		resourceType: kmsg.ACLResourceType(a.Resource.Type).String(), resource: a.Resource.Name,
	}, reason: reason, clientID: orEmpty(a.ClientID)}
	if a.Operation != 0 {
		l.operation = kmsg.ACLOperation(a.Operation).String()
	}
	if a.AnyResource {
		l.resource = "(any)"
	}
	if served {
		l.outcome = outcomeServed
	}
	t.summarize(t.denials, &l, subject{event: eventDenial, principal: a.Principal})
}

// DeniedPeer records a request that a node, the operator or the viewer may never send.
func (t *Trail) DeniedPeer(req *wire.Request, cause error) {
	t.Denied(&wire.Access{
		Principal: req.Principal, Host: wire.HostOf(req.RemoteAddr), ClientID: req.ClientID, Key: req.Key, Resource: wire.ClusterResource,
	}, cause.Error(), false)
}

// Watch calls Record when a request's handler responds.
func (t *Trail) Watch(req *wire.Request, api *API) {
	if api.covers(req) {
		req.BeforeReply = func(resp kmsg.Response) { t.Record(req, api, resp) }
	}
}

// Record records the changes of a request, before its response is sent. api is nil for a request that changes nothing. It
// blocks while the log does.
func (t *Trail) Record(req *wire.Request, api *API, resp kmsg.Response) {
	if !api.covers(req) {
		return
	}
	all := newChanges()
	api.describe(req.Body, resp, all)
	for _, c := range all.list {
		t.changed(req, c)
	}
}

func (t *Trail) changed(req *wire.Request, c *change) {
	l := line{subject: subject{
		event: eventChange, outcome: outcomeOf(c.code), principal: req.Principal, host: wire.HostOf(req.RemoteAddr),
		api: kmsg.NameForKey(req.Key), resourceType: c.kind, resource: c.name,
	}, clientID: orEmpty(req.ClientID)}
	if c.code != 0 {
		l.errorName = kerr.TypedErrorForCode(c.code).Message
	}
	source := subject{event: eventChange, principal: req.Principal}
	if l.outcome == outcomeRejected {
		t.summarize(t.denials, &l, source)
		return
	}
	if c.offsets != nil && c.code == 0 {
		if l.instance = fmt.Sprint(req.RemoteAddr); t.commits.isProgress(&l, c.offsets) {
			return
		}
	}
	c.detailOffsets()
	if isMisdirected(c.code) {
		l.details = shortened(strings.Join(c.details, detailSeparator), maxTextBytes)
		l.instance = l.details
		t.summarize(t.misdirected, &l, source)
		return
	}
	t.writeChange(l, c)
	t.reportDeletion(req, c, l)
}

func (t *Trail) writeChange(l line, c *change) {
	details := c.details
	if c.omittedDetails > 0 {
		details = append(details, fmt.Sprintf("(%d omitted)", c.omittedDetails))
	}
	if len(details) == 0 {
		t.write(&l)
	}
	for part := range slices.Chunk(details, maxDetailsPerLine) {
		l.details = strings.Join(part, detailSeparator)
		t.write(&l)
		l.count = 0 // The sum over the lines remains right.
	}
}

// Queue calls record in another goroutine, once the functions of earlier calls have returned. It is for loops, which must
// not wait for the log.
func (t *Trail) Queue(record func()) {
	done := make(chan struct{})
	previous := t.queued.Swap(&done)
	go func() {
		defer close(done)
		if previous != nil {
			<-*previous
		}
		record()
	}()
}

// Flush waits for the queue and writes the summaries. Call it once in each Interval, and when the node stops.
func (t *Trail) Flush() {
	if done := t.queued.Load(); done != nil {
		<-*done
	}
	for _, s := range []*summary{t.logins, t.denials, t.misdirected} {
		for _, l := range slices.Concat(s.flush()) {
			t.write(&l)
		}
	}
	for _, p := range t.commits.flush() {
		c := change{offsets: p.offsets, budget: new(maxDetailBytes)}
		c.detailOffsets()
		t.writeChange(p.line, &c)
	}
	t.reportOmittedDeletions()
}

func (t *Trail) summarize(s *summary, l *line, from subject) {
	if s.admit(l, from) == first {
		t.write(l)
	}
}

// write calls the handler directly, because the logger would drop the line at the levels warn and error.
func (t *Trail) write(l *line) {
	record := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	record.AddAttrs(l.attrs()...)
	_ = t.handler.Handle(context.Background(), record) // The log is the only place for its own errors.
}
