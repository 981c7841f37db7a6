package group

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group/internal/budget"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// env holds what the groups of a shard have in common. It offers no way to look up a group. The shard's lock guards it,
// and Shard sets now before each call into a group.
type env struct {
	now      Time
	timing   Timing
	sessions Sessions // may be nil
	// shareConfig returns the config of a share group.
	shareConfig func(group string) share.Config
	// image is more recent than topics, which ignores leader changes.
	image  func() *metadata.Image
	topics Topics
	// topicsVersion changes with topics, so that consumer groups know when to check their subscriptions again.
	topicsVersion int

	journal journal.Journal
	timers  timerHeap
	budget  *budget.Budget
	tenants *Tenants

	newID    func() ident.UUID
	observer func(Event) // may be nil
}

// after returns the instant that lies a client's timeout ahead.
func (e *env) after(millis int32) ident.Instant {
	return e.now.Monotonic.Add(time.Duration(max(millis, 0)) * time.Millisecond)
}

// busy reports whether requests that add records must be rejected, because the partition does not keep up.
func (e *env) busy() bool {
	return e.journal.Stalled(e.now.Monotonic) || e.journal.Backlogged() && !e.budget.Available(1)
}

// newMemberID returns an id in Kafka's form: the instance id or client id, then a UUID.
func (e *env) newMemberID(client Client, instance *string) string {
	prefix := client.ID
	if instance != nil {
		prefix = *instance
	}
	const maxPrefixBytes = 255
	if len(prefix) > maxPrefixBytes {
		prefix = strings.ToValidUTF8(prefix[:maxPrefixBytes], "")
	}
	u := e.newID()
	return fmt.Sprintf("%s-%x-%x-%x-%x-%x", prefix, u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

func (e *env) observe(kind EventKind, group, format string, args ...any) {
	if e.observer != nil {
		e.observer(Event{Kind: kind, Group: group, Message: fmt.Sprintf(format, args...)})
	}
}

// respond sends a response once the records up to sequence are committed.
func respond[T any](e *env, sequence journal.Sequence, reply Reply[T], response *T) {
	journal.Respond(&e.journal, e.now.Monotonic, sequence, reply, response, nil)
}

// reject sends an error without waiting.
func reject[T any](e *env, reply Reply[T], code *kerr.Error) {
	journal.Respond(&e.journal, e.now.Monotonic, 0, reply, nil, code)
}

// errorCode returns the wire form of an error that may be nil.
func errorCode(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}
