package security

import (
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestMatrixHasARuleForEveryServedAPI(t *testing.T) {
	probes := scene{}.probes("")
	for _, class := range []wire.Listener{wire.Controller, wire.Internal, wire.External} {
		for _, served := range wire.TableFor(class) {
			if !slices.ContainsFunc(apiRules, func(r apiRule) bool { return r.key.Int16() == served.Key && r.listedOn(class) }) {
				t.Errorf("%s serves %s; state in apiRules who may use it there", class, kmsg.NameForKey(served.Key))
			}
		}
		for _, r := range apiRules {
			if served := servedVersions(class, r.key, probes[r.name()]) != nil; served != r.listedOn(class) {
				t.Errorf("%s on %s: served = %t, but apiRules states the opposite", r.name(), class, served)
			}
		}
	}
}

func TestMatrixHasARuleForEveryHTTPRoute(t *testing.T) {
	var served []string
	for _, route := range nodeapi.Routes() {
		served = append(served, route.Pattern())
	}
	slices.Sort(served)
	if ruled := slices.Sorted(maps.Keys(routeRules)); !slices.Equal(served, ruled) {
		t.Errorf("nodes serve %q, but routeRules has %q", served, ruled)
	}
}

func TestMatrixHasARequestForEveryRule(t *testing.T) {
	probes := scene{}.probes("")
	for _, r := range apiRules {
		if p, ok := probes[r.name()]; !ok || p.request.Key() != r.key.Int16() {
			t.Errorf("the rule %q needs its own %s request in scene.probes", r.name(), r.key.Name())
		}
		delete(probes, r.name())
	}
	for name := range probes {
		t.Errorf("the request %q has no rule in apiRules", name)
	}
}
