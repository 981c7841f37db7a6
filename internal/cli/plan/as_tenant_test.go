package plan

import (
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/highwater-io/highwater/internal/cli/session"
)

func TestTenantsFlagsAreRejectedUnlessThePlanUsedThem(t *testing.T) {
	planned, asTenant := outcome{after: tenantReaderOf("shop.orders")}, map[tenantKey]tenantView{{namespace: "shop"}: {}}
	for name, c := range map[string]struct {
		flags   []string
		known   map[tenantKey]tenantView
		outcome outcome
		stray   bool
	}{
		"no flag":           {outcome: planned},
		"a User":            {flags: []string{"--user=shop.app"}, outcome: planned, stray: true},
		"a file":            {flags: []string{"--command-config=client.properties"}, outcome: planned, stray: true},
		"a tenant":          {flags: []string{"--user=shop.app"}, known: asTenant, outcome: planned},
		"a rejected object": {flags: []string{"--user=shop.app"}, outcome: outcome{Object: Object{Result: Rejected}}},
	} {
		s := session.New("highwater", genericiooptions.NewTestIOStreamsDiscard())
		cmd := Command(s)
		if err := cmd.ParseFlags(append(c.flags, "--kubeconfig="+t.TempDir()+"/absent")); err != nil {
			t.Fatal(err)
		}
		cmd.PreRun(cmd, nil)
		err := tenantViews{s, c.known}.checkFlagsUsed([]outcome{c.outcome})
		if (err != nil) != c.stray || c.stray && session.ExitCode(err) != session.ExitUsage {
			t.Errorf("%s: %v", name, err)
		}
	}
}
