package audit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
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
	// maxCommitters limits the connections whose commits are summarized. Each commit of a further one gets a line.
	maxCommitters = 4000
)

// Trail is the audit trail of a node. It is safe for concurrent use.
type Trail struct {
	logger  *slog.Logger
	deleted func(nodeapi.Deletion)
	// denials includes the rejected changes.
	logins, denials, commits, deletions *summary
}

// New returns a Trail that writes to logger, and passes the deletions of clients to deleted.
func New(logger *slog.Logger, deleted func(nodeapi.Deletion)) *Trail {
	return &Trail{
		logger: logger, deleted: deleted,
		logins: newSummary(maxPerSource, maxSubjects), denials: newSummary(maxPerSource, maxSubjects),
		commits: newSummary(maxCommitters, maxCommitters), deletions: newSummary(maxPerSource, maxSubjects),
	}
}

// Discard returns a Trail without an output.
func Discard() *Trail { return New(slog.New(slog.DiscardHandler), func(nodeapi.Deletion) {}) }

// Rejected records a failed login, or a connection for which a listener had no room.
func (t *Trail) Rejected(r wire.Rejection) {
	l := line{subject: subject{
		event: eventLogin, outcome: outcomeRejected, principal: r.Principal, host: hostOf(r.RemoteAddr),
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
		Principal: req.Principal, Host: hostOf(req.RemoteAddr), ClientID: req.ClientID, Key: req.Key, Resource: wire.ClusterResource,
	}, cause.Error(), false)
}

// Watch records the changes of a request when its handler responds. api is nil for a request that changes nothing.
func (t *Trail) Watch(req *wire.Request, api *API) {
	if api == nil || api.exempt != nil && api.exempt(req) {
		return
	}
	req.BeforeReply = func(resp kmsg.Response) {
		var all changes
		api.describe(req.Body, resp, &all)
		for _, c := range all.list {
			t.changed(req, c)
		}
	}
}

func (t *Trail) changed(req *wire.Request, c *change) {
	l := line{subject: subject{
		event: eventChange, outcome: outcomeOf(c.code), principal: req.Principal, host: hostOf(req.RemoteAddr),
		api: kmsg.NameForKey(req.Key), resourceType: c.kind, resource: c.name,
	}, clientID: orEmpty(req.ClientID)}
	if c.code != 0 {
		l.errorName = kerr.TypedErrorForCode(c.code).Message
	}
	if l.outcome == outcomeRejected {
		t.summarize(t.denials, &l, subject{event: eventChange, principal: req.Principal})
		return
	}
	if commit, ok := req.Body.(*kmsg.OffsetCommitRequest); ok {
		// A console resets one topic after another on the same connection.
		l.instance, l.details = fmt.Sprint(req.RemoteAddr, " ", commit.Topics[0].Topic), strings.Join(c.details, ", ")
		if t.commits.admit(&l, subject{}) == repeated {
			return
		}
	}
	if len(c.details) == 0 {
		t.write(&l)
	}
	for part := range slices.Chunk(c.details, maxDetailsPerLine) {
		l.details = strings.Join(part, ", ")
		t.write(&l)
	}
	t.reportDeletion(req, c, l)
}

// Flush writes the summaries. Call it once in each Interval, and when the node stops.
func (t *Trail) Flush() {
	commits, _ := t.commits.flush() // Those beyond the limit have their own lines.
	for _, l := range slices.Concat(slices.Concat(t.logins.flush()), slices.Concat(t.denials.flush()), commits) {
		t.write(&l)
	}
	t.reportOmittedDeletions()
}

func (t *Trail) summarize(s *summary, l *line, from subject) {
	if s.admit(l, from) == first {
		t.write(l)
	}
}

func (t *Trail) write(l *line) {
	t.logger.LogAttrs(context.Background(), slog.LevelInfo, "audit", l.attrs()...)
}
