package features

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// requestSeries matches the API server's counters, whose labels are sorted.
var requestSeries = regexp.MustCompile(
	`(?m)^apiserver_request_total\{code="(\d+)".*,group="([^"]*)",resource="([^"]*)",.*subresource="([^"]*)",verb="(\w+)".*\} (\S+)$`)

// requests counts those for Highwater's objects, Secrets and events, by verb, resource and response code.
type requests map[string]float64

func (c *cluster) requests(ctx context.Context) (requests, error) {
	metrics, err := c.Kubectl(ctx, "get", "--raw", "/metrics")
	if err != nil {
		return nil, err
	}
	counted := requests{}
	for _, match := range requestSeries.FindAllStringSubmatch(string(metrics), -1) {
		code, group, resource, subresource, verb := match[1], match[2], match[3], match[4], match[5]
		if verb == "WATCH" || group != hwv1alpha1.GroupVersion.Group && group != "events.k8s.io" && resource != "secrets" {
			continue
		}
		n, err := strconv.ParseFloat(match[6], 64)
		if err != nil {
			return nil, err
		}
		counted[fmt.Sprint(verb, " ", strings.TrimSuffix(resource+"/"+subresource, "/"), " ", code)] += n
	}
	return counted, nil
}

// requestsWhenIdle returns the counts once nothing has been written for 1 s.
func (c *cluster) requestsWhenIdle(ctx context.Context) (counted requests, err error) {
	err = wait.Poll{Within: patience, Every: time.Second, Exited: c.Done()}.Until(ctx, func(ctx context.Context) (err error) {
		before := counted
		counted, err = c.requests(ctx)
		if added := counted.since(before); err == nil && added.writes() > 0 {
			return fmt.Errorf("the operator is still writing: %s", added)
		}
		return err
	})
	return counted, err
}

// since returns the requests after an earlier count.
func (r requests) since(earlier requests) requests {
	added := requests{}
	for kind, n := range r {
		if n > earlier[kind] {
			added[kind] = n - earlier[kind]
		}
	}
	return added
}

// writes includes those that failed.
func (r requests) writes() (total float64) {
	for kind, n := range r {
		if !strings.HasPrefix(kind, "GET ") && !strings.HasPrefix(kind, "LIST ") {
			total += n
		}
	}
	return total
}

func (r requests) String() string {
	var texts []string
	for _, kind := range slices.Sorted(maps.Keys(r)) {
		texts = append(texts, fmt.Sprintf("%s: %.0f", kind, r[kind]))
	}
	return strings.Join(texts, "; ")
}
