package activity

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Counters measure the requests of some clients. Bytes are those of record batches, as they are stored.
type Counters struct {
	BytesIn   int64 `json:"bytesIn,omitempty"`
	BytesOut  int64 `json:"bytesOut,omitempty"`
	RecordsIn int64 `json:"recordsIn,omitempty"`
	// RecordsOut counts offsets, which include transaction markers and the gaps that compaction has left.
	RecordsOut int64 `json:"recordsOut,omitempty"`
	Requests   int64 `json:"requests,omitempty"`
	// Errors counts the requests whose response has an error code.
	Errors    int64         `json:"errors,omitempty"`
	Throttled time.Duration `json:"throttled,omitempty"`
	// Timed counts the requests in Latency and MaxLatency. A request that waits by design, such as Fetch, is not timed.
	Timed      int64         `json:"timed,omitempty"`
	Latency    time.Duration `json:"latency,omitempty"`
	MaxLatency time.Duration `json:"maxLatency,omitempty"`
	// PathsIn and PathsOut divide BytesIn and BytesOut.
	PathsIn  Paths `json:"pathsIn,omitzero"`
	PathsOut Paths `json:"pathsOut,omitzero"`
	// Zone is the last known zone of a client. It is set only in the dimension ByClient.
	Zone string `json:"zone,omitempty"`
}

// Add adds other to c.
func (c *Counters) Add(other *Counters) {
	c.BytesIn += other.BytesIn
	c.BytesOut += other.BytesOut
	c.RecordsIn += other.RecordsIn
	c.RecordsOut += other.RecordsOut
	c.Requests += other.Requests
	c.Errors += other.Errors
	c.Throttled += other.Throttled
	c.Timed += other.Timed
	c.Latency += other.Latency
	c.MaxLatency = max(c.MaxLatency, other.MaxLatency)
	c.PathsIn.add(&other.PathsIn)
	c.PathsOut.add(&other.PathsOut)
	c.Zone = cmp.Or(other.Zone, c.Zone)
}

// RequestWeight is roughly the number of bytes that cost a broker as much CPU time as one request.
const RequestWeight = 8 << 10

// Weight ranks loads, so that a flood of empty requests counts as well as large batches.
func (c *Counters) Weight() int64 { return c.BytesIn + c.BytesOut + RequestWeight*c.Requests }

// Request is one completed request.
type Request struct {
	Client Client
	// Group is set if the request names one, and the client may use it.
	Group string
	// Topics has the existing topics whose records the request has written or read, or tried to.
	Topics []TopicUse
	Failed bool
	// Waits is set if the client, rather than the broker, determines Latency.
	Waits              bool
	Latency, Throttled time.Duration
}

// Client identifies an application on one host, across its connections.
type Client struct {
	Principal string `json:"principal,omitempty"`
	ID        string `json:"clientId,omitempty"`
	Host      string `json:"host,omitempty"`
}

// TopicUse is one topic's part of a Request.
type TopicUse struct {
	Name           string
	Bytes, Records int64
	Write, Failed  bool
	// Zone is the client's, if it is known.
	Zone  string
	Paths Paths
}

// AddTopic adds a partition's part. A use without a name only reports a failure.
func (r *Request) AddTopic(use TopicUse) {
	r.Failed = r.Failed || use.Failed
	if use.Name != "" {
		r.Topics = appendUse(r.Topics, use)
	}
}

// MergeTopics leaves one entry for each topic, because a fetch session can interleave their partitions.
func (r *Request) MergeTopics() {
	slices.SortFunc(r.Topics, func(a, b TopicUse) int { return strings.Compare(a.Name, b.Name) })
	merged := r.Topics[:0]
	for _, use := range r.Topics {
		merged = appendUse(merged, use)
	}
	r.Topics = merged
}

func appendUse(uses []TopicUse, use TopicUse) []TopicUse {
	if len(uses) == 0 || uses[len(uses)-1].Name != use.Name {
		return append(uses, use)
	}
	last := &uses[len(uses)-1]
	last.Bytes, last.Records, last.Failed = last.Bytes+use.Bytes, last.Records+use.Records, last.Failed || use.Failed
	last.Zone = cmp.Or(last.Zone, use.Zone)
	last.Paths.add(&use.Paths)
	return uses
}

// counters returns the request's counters without its records.
func (r *Request) counters(failed bool) Counters {
	c := Counters{Requests: 1, Throttled: r.Throttled}
	if failed {
		c.Errors = 1
	}
	if !r.Waits {
		c.Timed, c.Latency, c.MaxLatency = 1, r.Latency, r.Latency
	}
	return c
}

func (c *Counters) addRecords(t *TopicUse) {
	if t.Write {
		c.BytesIn += t.Bytes
		c.RecordsIn += t.Records
		c.PathsIn.add(&t.Paths)
	} else {
		c.BytesOut += t.Bytes
		c.RecordsOut += t.Records
		c.PathsOut.add(&t.Paths)
	}
}
