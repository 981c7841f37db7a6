package audit

import (
	"log/slog"
	"net/netip"
	"strings"

	"github.com/highwater-io/highwater/internal/wire"
)

// The values of a line's key "event".
const (
	eventLogin      = "login"
	eventConnection = "connection"
	eventDenial     = "denial"
	eventChange     = "change"
)

// The values of a line's key "outcome".
const (
	outcomeApplied  = "applied"
	outcomeRejected = "rejected"
	// outcomeUnknown is that of a change that may still take effect, such as after a timeout.
	outcomeUnknown = "unknown"
	// outcomeServed is that of a denial that the authorization mode Audit does not enforce.
	outcomeServed = "served"
	// outcomeOmitted is that of a line that only counts the occurrences beyond a limit.
	outcomeOmitted = "omitted"
)

const (
	maxNameBytes = 256
	maxTextBytes = 512
	// maxDetailsPerLine splits a long change, because log shippers truncate long lines.
	maxDetailsPerLine = 25
	detailSeparator   = ", "
)

// subject is the part of a line that repetitions have in common.
type subject struct {
	event, outcome         string
	principal              wire.Principal
	host                   netip.Addr
	listener, mechanism    string
	api, operation         string
	resourceType, resource string
	errorName              string
	// instance distinguishes subjects that are otherwise equal. It is not logged.
	instance string
}

// line is one entry of the trail. Empty fields are omitted.
type line struct {
	subject
	reason, details, clientID string
	// count is the number of occurrences that a summary stands for.
	count int
}

// bounded returns a copy of limited size that refers to no request's buffer.
func (l line) bounded() line {
	l.principal.Name, l.resource = shortened(l.principal.Name, maxNameBytes), shortened(l.resource, maxNameBytes)
	l.reason, l.details = shortened(l.reason, maxTextBytes), shortened(l.details, maxTextBytes)
	l.clientID, l.instance = shortened(l.clientID, maxNameBytes), ""
	return l
}

// attrs puts the client id last, because a client chooses it freely.
func (l *line) attrs() []slog.Attr {
	attrs := make([]slog.Attr, 0, 12)
	add := func(key, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(key, value))
		}
	}
	add("event", l.event)
	add("outcome", l.outcome)
	if l.count > 0 {
		attrs = append(attrs, slog.Int("count", l.count))
	}
	if l.principal != (wire.Principal{}) {
		add("principal", shortened(l.principal.String(), maxNameBytes))
	}
	if l.host.IsValid() {
		add("host", l.host.String())
	}
	add("listener", l.listener)
	add("mechanism", l.mechanism)
	add("api", l.api)
	add("operation", l.operation)
	add("resourceType", l.resourceType)
	add("resource", shortened(l.resource, maxNameBytes))
	add("error", l.errorName)
	add("reason", shortened(l.reason, maxTextBytes))
	add("details", l.details)
	add("clientId", shortened(l.clientID, maxNameBytes))
	return attrs
}

// shortened returns a copy of at most limit bytes, followed by an ellipsis if text is longer.
func shortened(text string, limit int) string {
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "..."
	}
	return strings.Clone(text)
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
