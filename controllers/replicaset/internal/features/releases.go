package features

import (
	"context"
	"maps"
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
	"github.com/highwater-io/highwater/pkg/release"
)

// queryTimeout bounds how long an unresponsive node can delay a reconciliation. A slow link adds queryRoundTrips, for
// TCP, TLS and ApiVersions.
const (
	queryTimeout    = time.Second
	queryRoundTrips = 4
)

// Releases has the release that each node runs. A node is absent if that is not known.
type Releases map[int32]release.Version

// Memory is what ReadReleases keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	queries map[int32]*query
}

// query is the latest request to a node.
type query struct {
	process process
	at      time.Time
	// release is 0 until the node has responded.
	release release.Version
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

// ReadReleases returns the releases of the running nodes. Voters do not register, so it queries them. A broker accepts no
// connection until it has registered.
func ReadReleases(ctx context.Context, notes *findings.Log, memory *Memory, snap observed.Snapshot) Releases {
	if !snap.KnowsFeatures() {
		return nil
	}
	releases, queries := Releases{}, map[int32]*query{}
	var requests sync.WaitGroup
	for _, node := range snap.Nodes {
		switch p, running := processOf(snap.Pods[node.ID]); {
		case !running:
		case node.Role.Votes():
			q := memory.queries[node.ID]
			if q == nil || q.process != p || q.release == 0 && snap.Now.Sub(q.at) >= findings.BlockedPoll {
				q = &query{process: p, at: snap.Now}
				requests.Go(func() { q.send(ctx, snap, node) })
			}
			queries[node.ID] = q
		case p.ready && snap.Confirmed(): // Older metadata may have the registration of the pod's predecessor.
			if broker, registered := snap.State.Image.Broker(ident.NodeID(node.ID)); registered && broker.Active() {
				releases[node.ID] = release.Of(broker.Features)
			}
		}
	}
	requests.Wait()
	memory.queries = queries
	for id, q := range queries {
		releases[id] = q.release
		if q.release == 0 {
			notes.RecheckAfter(findings.BlockedPoll)
		}
	}
	maps.DeleteFunc(releases, func(_ int32, v release.Version) bool { return v == 0 })
	return releases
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
	q.release = release.Of(features)
}

// Before lists the nodes that are known to run an older release, in ascending order.
func (r Releases) Before(version release.Version) (ids []int32) {
	for id, runs := range r {
		if runs < version {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// unknown lists the nodes whose release is not known.
func (r Releases) unknown(snap observed.Snapshot) (ids []int32) {
	for _, node := range snap.Nodes {
		if r[node.ID] == 0 {
			ids = append(ids, node.ID)
		}
	}
	return ids
}
