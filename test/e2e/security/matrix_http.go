package security

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// checkRoutes calls every route of the HTTP port as every principal.
func (m *matrix) checkRoutes(ctx context.Context) {
	address := fw.Must(m.Local.Address(ctx, m.broker, "http"))
	wrong := mismatches{}
	for _, p := range principalRules {
		c := m.caller(address, matrixListener{}, p.name)
		for _, route := range nodeapi.Routes() {
			want := closed
			if p.http != rejected {
				want = allowedIf(slices.Contains(routeRules[route.Pattern()], p.http))
			}
			got := c.call(ctx, route)
			m.count("HTTP", got)
			wrong.add(route.Pattern(), p.name, got, want)
		}
	}
	wrong.expectNone()
}

// call requests a route on a new connection.
func (c *caller) call(ctx context.Context, route nodeapi.Route) verdict {
	// The incarnation is not the node's, so that no event is acknowledged.
	url := "http://" + c.address + route.Path + "?index=0&from=0&upto=0&incarnation=" + ident.UUID{0: 1}.String()
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dial(ctx) },
	}
	response, err := transport.RoundTrip(fw.Must(http.NewRequestWithContext(ctx, route.Method, url, nil)))
	if closedByNode(err) || errors.Is(err, net.ErrClosed) { // The transport closes its end on EOF, possibly before it has written.
		return closed
	} else if err != nil {
		return verdict(err.Error())
	}
	defer response.Body.Close()
	// The cluster has neither a Mirror nor a bucket.
	needsBucket := route.Path == nodeapi.TieringPath || strings.HasPrefix(route.Path, "/backup/")
	if (route.Path == nodeapi.MirrorSourcePath || needsBucket) && response.StatusCode == http.StatusNotFound {
		return allowed
	}
	switch response.StatusCode {
	case http.StatusOK, http.StatusConflict: // Conflicts are that incarnation, and a snapshot while the quorum has a leader.
		return allowed
	case http.StatusForbidden:
		return denied
	}
	return verdict(response.Status)
}
