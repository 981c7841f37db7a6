package nodeapi

import (
	"cmp"
	"slices"
	"time"
)

// OverlapsChanged reports that Report.Overlaps has changed. Only the newest is kept.
const OverlapsChanged = "OverlapsChanged"

// The most entries of Report.Overlaps, and of the clients of each.
const (
	MaxOverlaps       = 1000
	MaxOverlapClients = 10
)

// PasswordOverlap is the use of a user's previous password on one broker. A broker reports an unused one too, so that its
// silence is not taken for that.
type PasswordOverlap struct {
	User string `json:"user"`
	// RotatedAtMs identifies the rotation; see metadata.ScramRotation.
	RotatedAtMs int64 `json:"rotatedAtMs"`
	// Connections counts the open ones with the previous password. Clients has the first of their clients.
	Connections int32           `json:"connections,omitempty"`
	Clients     []OverlapClient `json:"clients,omitempty"`
	// LastLogin is the broker's last with the previous password, if it has had one since it started.
	LastLogin time.Time `json:"lastLogin,omitzero"`
}

// OverlapClient is a client ID, which is printable and has at most 100 characters, and an IP address.
type OverlapClient struct {
	ID   string `json:"id"`
	Host string `json:"host"`
}

// Add counts connections, and lists their clients up to MaxOverlapClients. The result does not depend on the order of calls.
func (o *PasswordOverlap) Add(connections int32, clients ...OverlapClient) {
	all := slices.Concat(o.Clients, clients)
	slices.SortFunc(all, func(a, b OverlapClient) int { return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Host, b.Host)) })
	all = slices.Compact(all)
	o.Connections, o.Clients = o.Connections+connections, all[:min(len(all), MaxOverlapClients)]
}

// Equal reports whether 2 entries are the same.
func (o PasswordOverlap) Equal(other PasswordOverlap) bool {
	return o.User == other.User && o.RotatedAtMs == other.RotatedAtMs && o.Connections == other.Connections &&
		slices.Equal(o.Clients, other.Clients) && o.LastLogin.Equal(other.LastLogin)
}
