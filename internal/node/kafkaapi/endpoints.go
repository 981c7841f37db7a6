package kafkaapi

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Brokers differ in their listeners while a listener is added or removed, and while an address is pending. A client is
// only ever directed to endpoints of the listener that it is connected to.

// leaderEndpoints returns the endpoints that accompany the leader hints of Produce and Fetch (KIP-951).
func leaderEndpoints(image *metadata.Image, req *wire.Request, hinted map[ident.NodeID]bool) []endpoint {
	if len(hinted) == 0 {
		return nil
	}
	return endpointsOf(image, req.ListenerName(), hinted)
}

// listenerNotFoundVersion is the first version of Metadata whose clients understand LISTENER_NOT_FOUND.
const listenerNotFoundVersion = 6

// unreachableBrokers are the brokers that are registered with other listeners than a client's: nearly always none.
type unreachableBrokers []int32

func unreachableOn(image *metadata.Image, listener wire.Listener) (brokers unreachableBrokers) {
	for registered := range image.Brokers() {
		if _, ok := registered.Endpoint(string(listener)); !ok && len(registered.Endpoints) > 0 {
			brokers = append(brokers, int32(registered.ID))
		}
	}
	return brokers
}

// offline returns the replicas that are unreachable or already offline.
func (u unreachableBrokers) offline(replicas, offline []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return !slices.Contains(u, id) && !slices.Contains(offline, id) })
}

// restrictMetadata reports brokers without the request's listener as Kafka does: they are offline and lead nothing.
func restrictMetadata(image *metadata.Image, req *wire.Request, resp *kmsg.MetadataResponse) {
	unreachable := unreachableOn(image, req.ListenerName())
	if len(unreachable) == 0 {
		return
	}
	code := kerr.ListenerNotFound.Code
	if req.Version < listenerNotFoundVersion {
		code = kerr.LeaderNotAvailable.Code
	}
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			p.OfflineReplicas = unreachable.offline(p.Replicas, p.OfflineReplicas)
			if slices.Contains(unreachable, p.Leader) {
				p.Leader, p.ErrorCode = int32(ident.NoNode), code
			}
		}
	}
}

// restrictTopicPartitions is restrictMetadata for DescribeTopicPartitions, which reports no error.
func restrictTopicPartitions(image *metadata.Image, req *wire.Request, resp *kmsg.DescribeTopicPartitionsResponse) {
	unreachable := unreachableOn(image, req.ListenerName())
	if len(unreachable) == 0 {
		return
	}
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			p.OfflineReplicas = unreachable.offline(p.Replicas, p.OfflineReplicas)
			if slices.Contains(unreachable, p.LeaderID) {
				p.LeaderID = int32(ident.NoNode)
			}
		}
	}
}

// readableRack returns a consumer's rack, or "" to keep the consumer on the leaders while a broker in that rack lacks its
// listener. A consumer that is redirected to a broker missing from its metadata returns and is redirected again.
func readableRack(image *metadata.Image, rack string, listener wire.Listener) string {
	if rack == "" {
		return ""
	}
	for _, id := range unreachableOn(image, listener) {
		if broker, _ := image.Broker(ident.NodeID(id)); !broker.Fenced && broker.Rack != nil && *broker.Rack == rack {
			return ""
		}
	}
	return rack
}

// advertisedListeners returns the value of advertised.listeners.
func (h *configHandler) advertisedListeners() string {
	listeners := []string{string(wire.Internal) + "://" + h.cfg.AdvertisedInternal}
	registered, isRegistered := h.image().Broker(h.cfg.NodeID)
	for _, l := range h.cfg.ClientListeners {
		if l.Advertised != "" {
			listeners = append(listeners, l.Name+"://"+l.Advertised)
		} else if isRegistered {
			if e, ok := registered.Endpoint(l.Name); ok {
				listeners = append(listeners, l.Name+"://"+net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
			}
		}
	}
	return strings.Join(listeners, ",")
}
