package activity

import (
	"cmp"
	"iter"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Window is how long one set of tables collects recent load.
const Window = 5 * time.Second

// Ledger has the recent load and the totals of a broker.
type Ledger struct {
	previous, current  window
	topics, principals totals
}

type window struct {
	start              ident.Instant
	topics, principals table[string]
	clients            table[Client]
	groups             table[Key]
}

func newWindow(start ident.Instant) window {
	return window{start, table[string]{}, table[string]{}, table[Client]{}, table[Key]{}}
}

// NewLedger returns an empty Ledger.
func NewLedger(now ident.Instant) *Ledger {
	return &Ledger{
		previous: newWindow(now), current: newWindow(now),
		topics: totals{named: map[string]*series{}}, principals: totals{named: map[string]*series{}},
	}
}

// advance makes the current window the one that contains now.
func (l *Ledger) advance(now ident.Instant) {
	elapsed := now.Sub(l.current.start)
	if elapsed < Window {
		return
	}
	l.topics.rank(l.current.topics)
	l.principals.rank(l.current.principals)
	start := now.Add(-elapsed % Window)
	if elapsed >= 2*Window {
		l.current = newWindow(start.Add(-Window))
	}
	l.previous, l.current = l.current, newWindow(start)
}

// Add counts a request.
func (l *Ledger) Add(now ident.Instant, r *Request) {
	l.advance(now)
	whole, zone := r.counters(r.Failed), ""
	for i := range r.Topics {
		topic := &r.Topics[i]
		whole.addRecords(topic)
		zone = cmp.Or(topic.Zone, zone)
		part := r.counters(topic.Failed)
		part.addRecords(topic)
		l.current.topics.add(topic.Name, &part)
		l.topics.add(topic.Name, &part)
		if !topic.Write && r.Group == "" {
			if i > 0 { // The group has sent 1 request, however many topics it reads.
				part = Counters{BytesOut: part.BytesOut, RecordsOut: part.RecordsOut, PathsOut: part.PathsOut}
			} else {
				part.Errors = whole.Errors
			}
			l.current.groups.add(Key{Client: r.Client, Topic: topic.Name}, &part)
		}
	}
	l.current.principals.add(r.Client.Principal, &whole)
	l.principals.add(r.Client.Principal, &whole)
	if r.Group != "" {
		l.current.groups.add(Key{Group: r.Group}, &whole)
	}
	whole.Zone = zone
	l.current.clients.add(r.Client, &whole)
}

// AddTopic counts load that has no client. Only the dimension ByTopic has it.
func (l *Ledger) AddTopic(now ident.Instant, name string, c *Counters) {
	l.advance(now)
	l.current.topics.add(name, c)
}

// Load returns the load of the last 1 to 2 windows, or false for an unknown dimension.
func (l *Ledger) Load(now ident.Instant, by Dimension) (Load, bool) {
	l.advance(now)
	load := Load{Duration: now.Sub(l.previous.start)}
	for _, w := range []*window{&l.previous, &l.current} {
		switch by {
		case ByTopic:
			load.Entries = w.topics.appendTo(load.Entries, func(name string) Key { return Key{Topic: name} })
		case ByPrincipal:
			load.Entries = w.principals.appendTo(load.Entries, func(name string) Key { return Key{Client: Client{Principal: name}} })
		case ByClient:
			load.Entries = w.clients.appendTo(load.Entries, func(c Client) Key { return Key{Client: c} })
		case ByGroup:
			load.Entries = w.groups.appendTo(load.Entries, func(k Key) Key { return k })
		default:
			return Load{}, false
		}
	}
	return load, true
}

// Sum adds up loads that cover the same time. The result has at most MaxEntries.
func Sum(loads iter.Seq[Load]) (sum Load) {
	all := table[Key]{}
	for load := range loads {
		sum.Duration = max(sum.Duration, load.Duration)
		for i := range load.Entries {
			all.add(load.Entries[i].Key, &load.Entries[i].Counters)
		}
	}
	sum.Entries = all.appendTo(nil, func(k Key) Key { return k })
	return sum
}

// Totals returns the counters since the start, by name. The empty name has those beyond MaxSeries.
func (l *Ledger) Totals() (topics, principals map[string]Counters) {
	return l.topics.copy(), l.principals.copy()
}

// TopicDeleted frees a topic's totals.
func (l *Ledger) TopicDeleted(name string) { delete(l.topics.named, name) }
