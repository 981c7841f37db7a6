package logposition

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// tag is far above Kafka's tags, which count from 0. Decoders that don't know it skip it. A different layout needs a
// new tag.
const tag = 18520

// MaxPerHeartbeat limits the queries in a heartbeat response and the reports in a request. A report takes at most
// 137 bytes.
const MaxPerHeartbeat = 500

// Query requests the position of a replica whose partition has no leader in LeaderEpoch.
type Query struct {
	Partition   ident.TopicPartition
	LeaderEpoch ident.Epoch
}

// Report is the response to a Query. The replica has applied that leader epoch, so its log no longer grows.
type Report struct {
	Query
	Position
}

// SetQueries adds at most MaxPerHeartbeat queries to a heartbeat response.
func SetQueries(response *kmsg.BrokerHeartbeatResponse, queries []Query) {
	var b []byte
	for _, q := range queries[:min(len(queries), MaxPerHeartbeat)] {
		b = q.appendTo(b)
	}
	if len(b) > 0 {
		response.UnknownTags.Set(tag, b)
	}
}

// Queries returns the queries in a heartbeat response, or none if they are malformed.
func Queries(response *kmsg.BrokerHeartbeatResponse) []Query {
	in, _ := field(&response.UnknownTags)
	var queries []Query
	for len(in.Src) > 0 && len(queries) < MaxPerHeartbeat {
		queries = append(queries, readQuery(&in))
	}
	if !in.Ok() {
		return nil
	}
	return queries
}

// SetReports adds reports to a heartbeat. A broker calls it for every heartbeat, even without reports, so that the
// controller can distinguish it from a broker that will never report.
func SetReports(request *kmsg.BrokerHeartbeatRequest, reports []Report) {
	var b []byte
	for _, r := range reports {
		b = r.appendTo(b)
		b = kbin.AppendInt64(b, int64(r.End))
		b = kbin.AppendInt64(b, r.Corrupt)
		b = kbin.AppendInt8(b, int8(len(r.Epochs)))
		for _, e := range r.Epochs {
			b = kbin.AppendInt64(kbin.AppendInt32(b, int32(e.Epoch)), int64(e.Start))
		}
	}
	request.UnknownTags.Set(tag, b)
}

// Reports returns the reports in a heartbeat, or none if they are malformed, and whether the broker supports them.
func Reports(request *kmsg.BrokerHeartbeatRequest) (reports []Report, supported bool) {
	in, supported := field(&request.UnknownTags)
	for len(in.Src) > 0 && len(reports) < MaxPerHeartbeat {
		r := Report{Query: readQuery(&in), Position: Position{End: ident.Offset(in.Int64()), Corrupt: in.Int64()}}
		n := in.Int8()
		if n < 0 || n > MaxEpochs || r.Corrupt < 0 || r.Corrupt > int64(r.End) {
			return nil, supported
		}
		for range n {
			r.Epochs = append(r.Epochs, epoch.Entry{Epoch: ident.Epoch(in.Int32()), Start: ident.Offset(in.Int64())})
		}
		reports = append(reports, r)
	}
	if !in.Ok() {
		return nil, supported
	}
	return reports, supported
}

func (q Query) appendTo(b []byte) []byte {
	b = kbin.AppendUuid(b, q.Partition.Topic)
	return kbin.AppendInt32(kbin.AppendInt32(b, q.Partition.Index), int32(q.LeaderEpoch))
}

func readQuery(in *kbin.Reader) Query {
	return Query{Partition: ident.TopicPartition{Topic: in.Uuid(), Index: in.Int32()}, LeaderEpoch: ident.Epoch(in.Int32())}
}

func field(tags *kmsg.Tags) (in kbin.Reader, found bool) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			in.Src, found = value, true
		}
	})
	return in, found
}
