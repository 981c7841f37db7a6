package session

import (
	"context"
	"net/url"

	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Mirrors reads the metadata, and the reports of the brokers that respond.
func (c *Cluster) Mirrors(ctx context.Context) (mirrorplan.Observed, error) {
	m, err := c.Metadata(ctx)
	if err != nil {
		return mirrorplan.Observed{}, err
	}
	var brokers []int32
	for broker := range m.Image.Brokers() {
		brokers = append(brokers, int32(broker.ID))
	}
	reports := map[ident.NodeID]nodeapi.Mirrors{}
	for broker, result := range EachNode(ctx, brokers, Getter[nodeapi.Mirrors](ctx, c, nodeapi.MirrorsPath, url.Values{})) {
		if result.Err == nil {
			reports[ident.NodeID(broker)] = result.Value
		}
	}
	return mirrorplan.Observe(m.Image, reports), nil
}
