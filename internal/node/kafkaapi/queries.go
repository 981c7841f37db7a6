package kafkaapi

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/meter"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// queryHandler serves the plugin's queries, which arrive in DescribeCluster requests.
type queryHandler struct {
	clusterID     ident.UUID
	replicas      Replicas
	image         func() *metadata.Image
	confirmer     *leaderConfirmer
	meter         *meter.Meter
	zones         *zoneDirectory
	policy        access.Policy
	groups        Groups
	windows       windowLister
	topicDefaults topicconfig.Defaults
}

// queryEntryBytes is about the memory of one entry of a result, with its encodings.
const queryEntryBytes = 1 << 10

// serve responds to the request and returns true if it has a known query.
func (h *queryHandler) serve(req *wire.Request) bool {
	query, _ := brokerquery.Parse(req.Body.(*kmsg.DescribeClusterRequest))
	switch query.Kind {
	case string(activity.LoadQuery):
		respond(req, query, activity.LoadQuery, 2*activity.MaxEntries, h.load)
	case string(activity.ConnectionsQuery):
		respond(req, query, activity.ConnectionsQuery, h.meter.ConnectionCount(), h.connections)
	case string(access.ExplainQuery):
		respond(req, query, access.ExplainQuery, h.maxFindings(), h.explainAccess)
	case string(share.TargetQuery):
		respond(req, query, share.TargetQuery, 2*share.MaxNamedReaders, h.redriveTarget)
	case string(visible.MetadataQuery):
		h.serveMetadata(req, query)
	case string(visible.ReplicaQuery):
		respond(req, query, visible.ReplicaQuery, replicaViewEntries, h.replica)
	case string(visible.QueuesQuery):
		h.serveQueues(req, query)
	default:
		return false
	}
	return true
}

// respond runs a query whose result has at most the given number of entries.
func respond[A, R any](req *wire.Request, query brokerquery.Query, kind brokerquery.Kind[A, R], entries int, run func(*wire.Request, A) (R, error)) {
	if _, err := req.ReserveResponse(int64(entries) * queryEntryBytes); err != nil {
		req.Fail(err)
		return
	}
	req.Reply(kind.Respond(query, func(arguments A) (R, error) { return run(req, arguments) }))
}

// visiblePrincipals returns the test for the principals that a caller may see. Describe on the cluster already lists all
// of them, in the ACLs and credentials.
func (h *queryHandler) visiblePrincipals(req *wire.Request) func(principal string) bool {
	all, caller := req.Permits(wire.OpDescribe, wire.ClusterResource), req.Principal.String()
	peers := tenantlimit.PeersOf(h.image(), caller)
	return func(principal string) bool { return all || principal == caller || peers.Includes(principal) }
}

func (h *queryHandler) load(req *wire.Request, by activity.Dimension) (activity.Load, error) {
	load, known := h.meter.Load(by)
	if by == activity.ByReplicatedTopic {
		load, known = h.zones.replicationLoad(), true
	}
	if !known {
		return load, fmt.Errorf("unknown dimension %.64q", by)
	}
	mayView := h.visiblePrincipals(req)
	load.Incomplete = !mayView("") && slices.ContainsFunc(load.Entries, func(e activity.Entry) bool { return e.Key == activity.Key{} })
	load.Entries = slices.DeleteFunc(load.Entries, func(e activity.Entry) bool {
		return (e.Principal != "" || e.Key == activity.Key{}) && !mayView(e.Principal) ||
			e.Topic != "" && !maySeeTopic(req, e.Topic) ||
			e.Group != "" && !req.Permits(wire.OpDescribe, groupResource(e.Group))
	})
	return load, nil
}

func (h *queryHandler) connections(req *wire.Request, filter activity.ConnectionFilter) (activity.Connections, error) {
	if filter.Topic != "" && !mayUseTopic(req, wire.OpDescribe, filter.Topic) {
		return activity.Connections{}, kerr.TopicAuthorizationFailed
	}
	result, mayView := h.meter.Connections(filter, func(topic string) bool { return maySeeTopic(req, topic) }), h.visiblePrincipals(req)
	result.Connections = slices.DeleteFunc(result.Connections, func(c activity.Connection) bool { return !mayView(c.Principal) })
	return result, nil
}
