package activity

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// Connections lists the connections of clients.
type Connections struct {
	ObservedAt  time.Time    `json:"observedAt"`
	Connections []Connection `json:"connections"`
	// ClosedSince is the time from which the closed connections are complete, if they were requested.
	ClosedSince time.Time `json:"closedSince,omitzero"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

// Connection is one connection to one broker.
type Connection struct {
	Principal    string    `json:"principal"`
	ClientID     string    `json:"clientId"`
	Software     string    `json:"software,omitempty"`
	Version      string    `json:"version,omitempty"`
	Address      string    `json:"address"`
	Broker       int32     `json:"broker"`
	Listener     string    `json:"listener"`
	TLS          bool      `json:"tls"`
	Mechanism    string    `json:"mechanism,omitempty"`
	OldPassword  bool      `json:"oldPassword,omitempty"`
	OpenedAt     time.Time `json:"openedAt"`
	LastActiveAt time.Time `json:"lastActiveAt"`
	Closed       bool      `json:"closed,omitempty"`
	Topics       []string  `json:"topics,omitempty"`
	MoreTopics   bool      `json:"moreTopics,omitempty"`
}

// CollectConnections returns the connections that match a filter, by principal and client id.
// The filter and the result name listeners as the ReplicaSet does.
func CollectConnections(ctx context.Context, c *session.Cluster, client *kgo.Client, filter activity.ConnectionFilter) (*Connections, error) {
	listeners := c.ListenerNames()
	var err error
	if filter.Listener, err = kafkaListener(listeners, filter.Listener); err != nil {
		return nil, err
	}
	results, problems, err := query(ctx, client, activity.ConnectionsQuery, filter)
	if err != nil {
		return nil, err
	}
	report := connections(time.Now().UTC(), results, listeners, filter.Closed)
	report.Problems = problems
	return report, nil
}

// kafkaListener returns the brokers' name of a listener. A mistyped name must not look like a listener without clients.
func kafkaListener(listeners map[string]string, name string) (string, error) {
	for kafkaName, candidate := range listeners {
		if candidate == name {
			return kafkaName, nil
		}
	}
	if name == "" {
		return "", nil
	}
	if len(listeners) == 0 {
		return "", session.Usagef("the names of the listeners are unknown to a tenant; omit --on-listener")
	}
	return "", session.Usagef("found no listener %q; use one of %s", name, strings.Join(slices.Sorted(maps.Values(listeners)), ", "))
}

// connections converts the brokers' durations to times, so that their clocks do not matter.
func connections(now time.Time, results map[int32]activity.Connections, listeners map[string]string, closed bool) *Connections {
	ago := func(d time.Duration) time.Time { return now.Add(-d).Truncate(time.Second) }
	report := &Connections{ObservedAt: ago(0), Connections: []Connection{}}
	for broker, result := range results {
		if since := ago(result.ClosedFor); closed && since.After(report.ClosedSince) {
			report.ClosedSince = since
		}
		for _, c := range result.Connections {
			report.Connections = append(report.Connections, Connection{
				Principal: c.Principal, ClientID: c.ID, Software: c.Software, Version: c.Version,
				Address: net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))), Broker: broker,
				Listener: cmp.Or(listeners[c.Listener], c.Listener), TLS: c.TLS, Mechanism: c.Mechanism, OldPassword: c.OldPassword,
				OpenedAt: ago(c.Age), LastActiveAt: ago(c.Idle), Closed: c.Closed, Topics: c.Topics, MoreTopics: c.MoreTopics,
			})
		}
	}
	slices.SortFunc(report.Connections, func(a, b Connection) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.Address, b.Address))
	})
	return report
}
