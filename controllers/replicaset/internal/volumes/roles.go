package volumes

import (
	"context"
	"strconv"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// recordVoters updates observed.AnnotationVoter on the PVCs of brokers whose role has changed.
func recordVoters(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for _, node := range snap.Nodes {
		c, exists := snap.Claims[node.ID]
		if !exists || !node.Role.HoldsData() || c.LastRanAsVoter() == node.Role.Votes() {
			continue
		}
		votes := strconv.FormatBool(node.Role.Votes())
		if err := annotateClaim(ctx, api, snap, node.ID, func(a map[string]string) { a[observed.AnnotationVoter] = votes }); err != nil {
			return err
		}
	}
	return nil
}
