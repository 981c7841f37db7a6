package nodeconfig

import (
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// addGatedBrokers lists the brokers whose pods have readiness gates and are not ready. It does not wait for a container
// to start, so that the list reaches the voters within the minute in which they skip a new registration anyway.
// It also lists the brokers that lack a working route, or that reject OIDC tokens which others accept.
func addGatedBrokers(config *corev1.ConfigMap, snap observed.Snapshot) {
	var ids []string
	awaitingKeys := snap.AwaitingKeys()
	for _, node := range snap.Nodes {
		pod := snap.Pods[node.ID]
		gated := node.Role.HoldsData() && observed.IsLive(pod) && len(pod.Spec.ReadinessGates) > 0 && !observed.IsReady(pod)
		if gated || snap.Unrouted[node.ID] || snap.LacksKeys(node.ID, awaitingKeys[node.ID]) {
			ids = append(ids, strconv.Itoa(int(node.ID)))
		}
	}
	if len(ids) > 0 {
		config.Data[nodeapi.GatedBrokersFile] = "[" + strings.Join(ids, ",") + "]"
	}
}
