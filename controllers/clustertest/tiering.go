package clustertest

import (
	"k8s.io/apimachinery/pkg/types"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ReportTiering replaces a node's tiering report, as that of the pod which the operator last named for the node. It returns
// false if the operator asks that node for no report.
func (c *Cluster) ReportTiering(node ident.NodeID, report nodeapi.TieringReport) bool {
	c.mu.Lock()
	pod := c.tieringPod(node)
	if pod == "" {
		c.mu.Unlock()
		return false
	}
	_, changed := c.facts.SetTiering(node, cluster.NewNodeTiering(pod, &report))
	var refs []cluster.PartitionRef
	for _, partition := range changed {
		if topic, found := c.image.TopicByID(partition.Topic); found {
			refs = append(refs, cluster.PartitionRef{Topic: topic.Name, Index: partition.Index})
		}
	}
	c.mu.Unlock()
	c.broadcast(cluster.Change{Single: refs})
	return true
}

// tieringPod returns the pod that the operator last named for a node, or "" if that pod has no bucket. The lock is held.
func (c *Cluster) tieringPod(node ident.NodeID) types.UID {
	if len(c.targets) == 0 {
		return ""
	}
	return c.targets[len(c.targets)-1].Tiering[node]
}
