package features

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// queryTimeout bounds how long an unresponsive node can delay a reconciliation. A slow link adds queryRoundTrips, for
// TCP, TLS and ApiVersions.
const (
	queryTimeout    = time.Second
	queryRoundTrips = 4
)

// Support has the feature levels that each node supports. A node is absent if that is not known.
type Support map[int32][]metadata.SupportedFeature

// Memory is what ReadSupport keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	queries map[int32]*query
}

// query is the latest request to a node.
type query struct {
	process  process
	at       time.Time
	answered bool
	features []metadata.SupportedFeature
}

// process identifies one run of a node's container. It includes readiness, so that a node that did not respond while it
// was starting is queried again as soon as it is ready.
type process struct {
	pod      types.UID
	restarts int32
	ready    bool
}

func processOf(pod *corev1.Pod) (p process, running bool) {
	if !observed.IsLive(pod) {
		return p, false
	}
	p = process{pod: pod.UID, ready: observed.IsReady(pod)}
	if container := observed.ContainerStatus(pod); container != nil {
		p.restarts, running = container.RestartCount, container.State.Running != nil
	}
	return p, running || p.ready
}

// ReadSupport returns what the running nodes support, if the cluster has a feature or its spec requests one. Voters do
// not register, so it queries them. A broker accepts no connection until it has registered.
func ReadSupport(ctx context.Context, notes *findings.Log, memory *Memory, snap observed.Snapshot) Support {
	inUse := enabled(snap) || snap.ACLHostRanges() || snap.Queues().Enabled
	if snap.Features == nil || !inUse && len(pendingUpgrades(snap)) == 0 {
		return nil
	}
	support, queries := Support{}, map[int32]*query{}
	var requests sync.WaitGroup
	for _, node := range snap.Nodes {
		switch p, running := processOf(snap.Pods[node.ID]); {
		case !running:
		case node.Role.Votes():
			q := memory.queries[node.ID]
			if q == nil || q.process != p || !q.answered && snap.Now.Sub(q.at) >= findings.BlockedPoll {
				q = &query{process: p, at: snap.Now}
				requests.Go(func() { q.send(ctx, snap, node) })
			}
			queries[node.ID] = q
		case p.ready && snap.State.Image != nil:
			if broker, registered := snap.State.Image.Broker(ident.NodeID(node.ID)); registered && broker.Active() {
				support[node.ID] = broker.Features
			}
		}
	}
	requests.Wait()
	memory.queries = queries
	for id, q := range queries {
		if q.answered {
			support[id] = q.features
		} else {
			notes.RecheckAfter(findings.BlockedPoll)
		}
	}
	return support
}

func (q *query) send(ctx context.Context, snap observed.Snapshot, node specs.Node) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout+queryRoundTrips*snap.State.RoundTrip)
	defer cancel()
	port := specs.PortController
	if !observed.ListensAsVoter(snap.Pods[node.ID]) { // A broker that is to become a voter has not restarted yet.
		port = specs.PortInternal
	}
	features, err := snap.Features.SupportedFeatures(ctx, observed.Address(snap.RS, node.ID, port))
	if err != nil {
		log.FromContext(ctx).V(1).Info("failed to read a node's features", "node", node.ID, "error", err.Error())
		return
	}
	q.answered, q.features = true, features
}

func highestVersion(features []metadata.SupportedFeature, name string) int32 {
	if i := slices.IndexFunc(features, func(f metadata.SupportedFeature) bool { return f.Name == name }); i >= 0 {
		return int32(features[i].MaxSupportedVersion)
	}
	return 0
}

// below lists the nodes that are known not to support a level, in ascending order.
func (s Support) below(name string, version int32) (ids []int32) {
	for id, features := range s {
		if highestVersion(features, name) < version {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
