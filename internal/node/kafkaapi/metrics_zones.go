package kafkaapi

import (
	"cmp"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The zones that are not a broker's rack.
const (
	zoneUnknown = "unknown" // a producer, or a broker or consumer without a rack
	zoneOther   = "other"   // a consumer in a rack that no registered broker has
)

// zoneTraffic counts record bytes by source and destination zone. A broker counts what it sends in Fetch responses and
// what it appends for producers, so no 2 brokers count the same transfer. Only the metadata creates series: a client's
// rack merely selects one.
type zoneTraffic struct {
	*prometheus.CounterVec
	zone string // of this broker

	produced        prometheus.Counter
	unknownFollower prometheus.Counter
	unknownConsumer prometheus.Counter
	otherConsumer   prometheus.Counter
	registered      atomic.Pointer[zoneCounters]
}

// zoneCounters are the counters for the racks of the registered brokers. They are replaced as a whole, so requests need no lock.
type zoneCounters struct {
	followers map[ident.NodeID]prometheus.Counter
	consumers map[string]prometheus.Counter // by zone
}

func newZoneTraffic(rack string) *zoneTraffic {
	z := &zoneTraffic{zone: zoneOf(rack), CounterVec: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "highwater_zone_traffic_bytes_total",
		Help: "Bytes of records that this node appended for producers (produce) or sent to followers (replication) and consumers (consume). A zone is a registered broker's rack, other or unknown.",
	}, []string{"kind", "source_zone", "destination_zone"})}
	z.produced = z.WithLabelValues("produce", zoneUnknown, z.zone)
	z.unknownFollower = z.WithLabelValues("replication", z.zone, zoneUnknown)
	z.unknownConsumer = z.WithLabelValues("consume", z.zone, zoneUnknown)
	z.otherConsumer = z.WithLabelValues("consume", z.zone, zoneOther)
	z.registered.Store(&zoneCounters{})
	return z
}

// zoneOf returns the label value for a broker's rack. Prometheus' client panics on invalid UTF-8.
func zoneOf(rack string) string { return cmp.Or(strings.ToValidUTF8(rack, "\uFFFD"), zoneUnknown) }

// update creates the series of the registered racks and deletes those of former ones. Calls must not overlap.
func (z *zoneTraffic) update(image *metadata.Image) {
	next := &zoneCounters{followers: map[ident.NodeID]prometheus.Counter{}, consumers: map[string]prometheus.Counter{}}
	for broker := range image.Brokers() {
		if broker.Rack != nil {
			zone := zoneOf(*broker.Rack)
			next.followers[broker.ID] = z.WithLabelValues("replication", z.zone, zone)
			next.consumers[zone] = z.WithLabelValues("consume", z.zone, zone)
		}
	}
	for zone := range z.registered.Swap(next).consumers {
		if next.consumers[zone] != nil || zone == zoneUnknown {
			continue
		}
		z.DeleteLabelValues("replication", z.zone, zone)
		if zone != zoneOther {
			z.DeleteLabelValues("consume", z.zone, zone)
		}
	}
}

// flowTo classifies the reads of a consumer in a rack.
func (z *zoneTraffic) flowTo(rack string) nodeapi.Flow {
	if rack == z.zone {
		return nodeapi.FlowRackRead
	}
	return nodeapi.FlowRead
}

// sent counts the records of one Fetch response.
func (z *zoneTraffic) sent(to *fetchReader, bytes int) {
	if bytes == 0 {
		return
	}
	var counter prometheus.Counter
	switch registered := z.registered.Load(); {
	case !to.consumer:
		counter = cmp.Or(registered.followers[to.replica], z.unknownFollower)
	case to.rack == "":
		counter = z.unknownConsumer
	default:
		counter = cmp.Or(registered.consumers[to.rack], z.otherConsumer)
	}
	counter.Add(float64(bytes))
}
