package clustertest

import (
	"context"
	"errors"
	"reflect"

	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// errNoResponse is the result of a request for records. The fake brokers have none, and so no traffic or Mirrors to report.
var errNoResponse = errors.New("the broker does not respond")

// LoadCertificatesWith sets how a node finds the certificates that it reports. Without it, no node reports any.
func (c *Cluster) LoadCertificatesWith(load func(set types.NamespacedName, node ident.NodeID) *mtls.Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loadCertificates = load
}

func (k *connection) LoadedCertificates(node ident.NodeID) *mtls.Status {
	k.cluster.mu.Lock()
	defer k.cluster.mu.Unlock()
	return k.cluster.certificates[node]
}

func (k *connection) RefreshCertificates(node ident.NodeID) {
	c := k.cluster
	c.mu.Lock()
	load, set, before := c.loadCertificates, k.target.ReplicaSet, c.certificates[node]
	c.mu.Unlock()
	if load == nil {
		return
	}
	if status := load(set, node); !reflect.DeepEqual(status, before) {
		c.mu.Lock()
		c.certificates[node] = status
		c.mu.Unlock()
		k.notify(cluster.Change{ReplicaSet: set})
	}
}

func (*connection) TrafficReports(context.Context, []int32) map[ident.NodeID]nodeapi.Traffic {
	return nil
}

func (*connection) MirrorReports(context.Context) map[ident.NodeID]nodeapi.Mirrors { return nil }

func (*connection) MirrorSource(context.Context, ident.NodeID, string) (nodeapi.MirrorSource, error) {
	return nodeapi.MirrorSource{}, errNoResponse
}

func (k *connection) PublishMirrored(verdicts map[cluster.PartitionRef]nodeapi.MirrorProblem) {
	if changed := k.Facts().SetMirrored(verdicts); len(changed) > 0 {
		k.cluster.mu.Lock()
		set := k.target.ReplicaSet
		k.cluster.mu.Unlock()
		k.notify(cluster.Change{ReplicaSet: set, Single: changed})
	}
}

func (*connection) RestoredOffsets(context.Context, ident.NodeID, ident.UUID, int32) (nodeapi.RestoredOffsets, error) {
	return nodeapi.RestoredOffsets{}, errNoResponse
}

func (*connection) CommitRestored(context.Context, ident.NodeID, ident.UUID, []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	return nodeapi.RestoredCommit{}, errNoResponse
}
