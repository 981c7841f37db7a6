package session

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"

	"github.com/highwater-io/highwater/controllers/mirrorplan"
)

// ListSource has a broker query the source of a Mirror. It returns the response of the first one that serves the route.
func ListSource[T any](ctx context.Context, c *Cluster, observed mirrorplan.Observed, path, mirror string) (listed T, err error) {
	get := Getter[T](ctx, c, path, url.Values{"name": {mirror}})
	err = errors.New("no broker responds")
	for _, broker := range slices.Sorted(maps.Keys(observed.Reports)) {
		if listed, err = get(ctx, int32(broker)); err == nil {
			break
		}
	}
	return listed, err
}
