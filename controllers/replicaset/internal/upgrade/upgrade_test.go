package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestOnlyDefaultsThatWouldLockClientsOutAreRecorded(t *testing.T) {
	const (
		earlier = "clusterId: a"
		open    = `/spec/clientAccess="Open"`
		secured = "authorization: {}, listeners: [{tls: true, authentication: [ScramSHA512]}"
	)
	for _, c := range []struct {
		spec, status string
		want         []string
	}{
		{"", "", nil},
		{"", earlier + ", clientAccess: Authenticated", nil},
		{"", earlier, []string{open}},
		{"clientAccess: Authenticated", earlier, nil},
		{"", earlier + ", conditions: [{type: Secured, status: 'True'}]", nil},
		{secured + "]", earlier, nil},
		{secured + ", {tls: true}]", earlier, []string{open}},
		{secured + ", {tls: false, authentication: [ScramSHA512]}]", earlier, []string{open}},
		{"listeners: [{tls: true, authentication: [ScramSHA512]}]", earlier, []string{open}},
		{"authorization: {mode: Audit}, listeners: [{tls: true, authentication: [ScramSHA512]}]", earlier, []string{open}},
		{secured + ", {tls: true, authentication: [OIDC], oidc: {}}]", earlier, []string{`/spec/listeners/1/oidc/principal={"claim":"sub","prefix":""}`}},
		{
			secured + ", {tls: true, authentication: [OIDC], oidc: {principal: {claim: a, prefix: p}, fallbackPrincipal: {claim: b}}}]", earlier,
			[]string{`/spec/listeners/1/oidc/fallbackPrincipal={"claim":"b","prefix":""}`},
		},
	} {
		var rs hwv1alpha1.ReplicaSet
		if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{spec: {%s}, status: {%s}}", c.spec, c.status), &rs); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, op := range earlierDefaults(&rs, "") {
			got = append(got, op.Path+"="+string(op.Value))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("spec {%s} with status {%s}: got %q, want %q", c.spec, c.status, got, c.want)
		}
	}
}
