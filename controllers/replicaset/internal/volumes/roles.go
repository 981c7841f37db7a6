package volumes

import (
	"context"
	"strconv"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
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
		changed := c.DeepCopy()
		changed.Annotations[observed.AnnotationVoter] = strconv.FormatBool(node.Role.Votes())
		if _, err := patchClaim(ctx, api, findings.Annotate, &c, changed); err != nil {
			return err
		}
		snap.Claims[node.ID] = c
	}
	return nil
}
