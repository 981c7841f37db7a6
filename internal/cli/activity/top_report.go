package activity

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/kafka/activity"
)

// Subject is what the rows of a Top stand for.
type Subject string

// The subjects.
const (
	Topics  Subject = "topic"
	Users   Subject = "user"
	Clients Subject = "client"
	Groups  Subject = "group"
	Brokers Subject = "broker"
)

var dimensions = map[Subject]activity.Dimension{
	Topics: activity.ByTopic, Users: activity.ByPrincipal, Clients: activity.ByClient, Groups: activity.ByGroup, Brokers: activity.ByPrincipal,
}

// Top is the load of the last 5 to 10 s.
type Top struct {
	ObservedAt time.Time `json:"observedAt"`
	By         Subject   `json:"by"`
	Rows       []Row     `json:"rows"`
	// Zones and Price are set by CollectZones. Zones is the total, which includes the omitted rows.
	Zones *ZoneLoad `json:"zones,omitempty"`
	Price Price     `json:"pricePerGB,omitempty"`
	// Omitted counts the rows beyond --limit.
	Omitted int `json:"omitted,omitempty"`
	// Problems has the reasons why the report is incomplete.
	Problems []string `json:"problems,omitempty"`
}

// Name identifies a Row. Only the fields of its Subject are set.
type Name struct {
	activity.Key
	Broker string `json:"broker,omitempty"`
	// Other marks the sum of the light entries that a broker had no room for.
	Other bool `json:"other,omitempty"`
	// Followers marks the replication among the rows of clients or users.
	Followers bool `json:"replication,omitempty"`
}

// Row is the load of one topic, user, client, group or broker.
type Row struct {
	Name
	BytesIn    float64 `json:"bytesInPerSecond"`
	BytesOut   float64 `json:"bytesOutPerSecond"`
	RecordsIn  float64 `json:"recordsInPerSecond"`
	RecordsOut float64 `json:"recordsOutPerSecond"`
	Requests   float64 `json:"requestsPerSecond"`
	Errors     float64 `json:"errorsPerSecond"`
	Throttled  float64 `json:"throttledSecondsPerSecond"`
	// MeanLatency and MaxLatency are 0 if all requests were of the kinds that wait by design, such as Fetch.
	MeanLatency float64 `json:"meanLatencySeconds"`
	MaxLatency  float64 `json:"maxLatencySeconds"`
	// Zone is that of a client, if it is known and the client has written or read records.
	Zone string `json:"zone,omitempty"`
	// Zones is set by CollectZones.
	Zones *ZoneLoad `json:"zones,omitempty"`

	sum activity.Counters
}

// Load is what rows are sorted by, unless the user chooses a column.
func (r *Row) Load() float64 {
	if r.Zones != nil {
		return r.Zones.Weight()
	}
	return r.BytesIn + r.BytesOut + activity.RequestWeight*r.Requests
}

// secondsOf returns the divisor of a rate. A broker that has just started would otherwise report a spike.
func secondsOf(during time.Duration) float64 { return max(during, time.Second).Seconds() }

func (r *Row) add(c *activity.Counters, during time.Duration) {
	seconds := secondsOf(during)
	r.BytesIn += float64(c.BytesIn) / seconds
	r.BytesOut += float64(c.BytesOut) / seconds
	r.RecordsIn += float64(c.RecordsIn) / seconds
	r.RecordsOut += float64(c.RecordsOut) / seconds
	r.Requests += float64(c.Requests) / seconds
	r.Errors += float64(c.Errors) / seconds
	r.Throttled += c.Throttled.Seconds() / seconds
	r.sum.Add(c)
	r.MeanLatency, r.MaxLatency = r.sum.Latency.Seconds()/float64(max(r.sum.Timed, 1)), r.sum.MaxLatency.Seconds()
	if !r.Other {
		r.Zone = r.sum.Zone
	}
}

// CollectTop returns the rows of a subject, heaviest first.
func CollectTop(ctx context.Context, client *kgo.Client, by Subject) (*Top, error) {
	top, from, err := collect(ctx, client, by)
	if err == nil {
		top.Rows = rows(by, from.loads, from.members)
	}
	return top, err
}

// sources are what rows are calculated from.
type sources struct {
	loads   map[int32]activity.Load
	members members
}

// collect returns a report without rows.
func collect(ctx context.Context, client *kgo.Client, by Subject) (*Top, sources, error) {
	loads, problems, err := queryLoads(ctx, client, dimensions[by])
	if err != nil {
		return nil, sources{}, err
	}
	from := sources{loads: loads}
	if by == Groups {
		if from.members, err = describeMembers(ctx, client); err != nil {
			problems = append(problems, fmt.Sprintf("the reads of some groups appear without their group: %v", err))
		}
	}
	return &Top{ObservedAt: time.Now().UTC().Truncate(time.Second), By: by, Problems: problems}, from, nil
}

func queryLoads(ctx context.Context, client *kgo.Client, by activity.Dimension) (loads map[int32]activity.Load, problems []string, err error) {
	loads, problems, err = query(ctx, client, activity.LoadQuery, by)
	if slices.ContainsFunc(slices.Collect(maps.Values(loads)), func(l activity.Load) bool { return l.Incomplete }) {
		problems = append(problems, "light rows may be missing, because a broker has more than it keeps; an administrator sees their sum")
	}
	return loads, problems, err
}

// rows adds up the brokers' entries.
func rows(by Subject, loads map[int32]activity.Load, members members) []Row {
	byName := map[Name]*Row{}
	row := func(name Name) *Row {
		if byName[name] == nil {
			byName[name] = &Row{Name: name}
		}
		return byName[name]
	}
	for id, load := range loads {
		if by == Brokers {
			row(nameOf(by, id, activity.Key{}, members)) // An idle broker has no entries.
		}
		for _, e := range load.Entries {
			row(nameOf(by, id, e.Key, members)).add(&e.Counters, load.Duration)
		}
	}
	return sorted(by, byName)
}

// nameOf returns the row that a broker's entry counts for.
func nameOf(by Subject, broker int32, key activity.Key, members members) Name {
	switch {
	case by == Brokers:
		return Name{Broker: fmt.Sprint(broker)}
	case by == Groups && key.Topic != "":
		return Name{Key: activity.Key{Group: members.groupOf(key.Client, key.Topic)}}
	}
	return Name{Key: key, Other: key == activity.Key{}}
}

// sorted returns the heaviest row first.
func sorted(by Subject, byName map[Name]*Row) []Row {
	all := make([]Row, 0, len(byName))
	for _, r := range byName {
		all = append(all, *r)
	}
	slices.SortFunc(all, func(a, b Row) int {
		return cmp.Or(cmp.Compare(b.Load(), a.Load()), slices.Compare(a.cells(by), b.cells(by)))
	})
	return all
}

// cells returns the columns that name a row.
func (n Name) cells(by Subject) []string {
	cells := map[Subject][]string{
		Topics: {n.Topic}, Users: {n.Principal}, Clients: {n.ID, n.Principal, n.Host}, Groups: {cmp.Or(n.Group, "(none)")}, Brokers: {n.Broker},
	}[by]
	if n.Other {
		cells[0] = "(other)"
	} else if n.Followers {
		cells[0] = "(replication)"
	}
	return cells
}
