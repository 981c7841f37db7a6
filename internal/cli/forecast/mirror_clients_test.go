package forecast

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// sourceACLs parses rules such as "app allow read topic ord* 10.0.0.1", separated by commas. The host is optional.
func sourceACLs(rules string) (listed nodeapi.MirrorACLs) {
	for rule := range strings.FieldsFuncSeq(rules, func(r rune) bool { return r == ',' }) {
		f := append(strings.Fields(rule), "*")
		permission, _ := kmsg.ParseACLPermissionType(f[1])
		operation, _ := kmsg.ParseACLOperation(f[2])
		resource, _ := kmsg.ParseACLResourceType(f[3])
		acl := nodeapi.SourceACL{
			Principal: "User:" + f[0], Permission: int8(permission), Operation: int8(operation), Resource: int8(resource),
			Name: f[4], Pattern: int8(kmsg.ACLResourcePatternTypeLiteral), Host: f[5],
		}
		if prefix, prefixed := strings.CutSuffix(f[4], "*"); prefixed && prefix != "" {
			acl.Name, acl.Pattern = prefix, int8(kmsg.ACLResourcePatternTypePrefixed)
		}
		listed.ACLs = append(listed.ACLs, acl)
	}
	return listed
}

// compareClients promotes orders in a cluster in which only app has a password.
func compareClients(t *testing.T, spec hwv1alpha1.ReplicaSetSpec, here string, source nodeapi.MirrorACLs, readErr error) *ClientComparison {
	image, err := imageOf(sourceACLs(here))
	if err != nil {
		t.Fatal(err)
	}
	m := &hwv1alpha1.Mirror{}
	m.Spec.Source.SASL = &hwv1alpha1.MirrorSASL{Username: "mirror"}
	p := &Plan{Steps: []Step{{Action: PromoteTopic, Target: "orders"}}}
	p.CompareClients(omission.InForce(&hwv1alpha1.ReplicaSet{Spec: spec}), imagetest.With(image, &metadata.UserScramCredentialRecord{Name: "app", Mechanism: access.SHA512}), m,
		func() (nodeapi.MirrorACLs, error) { return source, readErr })
	return p.Clients
}

func TestPromotionNamesEachPrincipalThatLosesTheUseOfATopic(t *testing.T) {
	const reads, writes = "app allow read topic orders", "app allow write topic orders"
	for _, test := range []struct{ source, here, want string }{
		{reads + ", app allow read group app-1", "app allow all topic ord*, app allow read group app-*", "[]"},
		{reads + ", other allow read topic payments, lag allow describe topic *", "* allow read topic *", "[]"},
		{"app allow all topic *", reads, "[User:app may not Write Topic orders]"},
		{reads, "app allow read topic *, * deny all topic orders", "[User:app may not Read Topic orders]"},
		{"app allow all topic *, app deny write topic ord*", reads, "[]"},
		{reads + ", app allow read group app-*", reads + ", app allow read group app-1", "[User:app may not Read Group app-*]"},
		{writes + ", app allow all transactionalid *, app allow read group g", writes, "[User:app may not Write TransactionalID *]"},
		{reads, reads + " 10.0.0.1", "[User:app may not Read Topic orders]"},
		{reads + " 10.0.0.1", reads + " 10.0.0.0/8", "[]"},
		{reads + " 10.0.0.0/8", reads + " 10.0.0.0/9", "[User:app may not Read Topic orders from 10.128.0.0]"},
		{reads, reads + ", app deny read topic * 10.0.0.1", "[User:app may not Read Topic orders from 10.0.0.1]"},
		{"* allow read topic orders", reads, "[User:* (every client) may not Read Topic orders]"},
		{"shop allow read topic orders", "shop allow read topic orders", "[User:shop has no credentials]"},
		{"ANONYMOUS allow read topic orders", "* allow read topic orders", "[User:ANONYMOUS has no credentials]"},
		{reads + ", mirror allow read topic *", reads, "[]"},
		{"mirror allow all topic *", "", "[User:mirror has no credentials; may not Read Topic orders; may not Write Topic orders]"},
	} {
		c := compareClients(t, hwv1alpha1.ReplicaSetSpec{}, test.here, sourceACLs(test.source), nil)
		if got := fmt.Sprint(c.Lockouts); got != test.want || len(c.Unchecked) > 0 || c.Failed() != (got != "[]") {
			t.Errorf("from %q to %q: got %s and %q, want %s", test.source, test.here, got, c.Unchecked, test.want)
		}
	}
	const anyone = "* allow read topic orders"
	if c := compareClients(t, hwv1alpha1.ReplicaSetSpec{}, anyone, sourceACLs(anyone), nil); len(c.Unchecked) != 1 || !c.Blocks() {
		t.Errorf("the clients of User:* may lack credentials, but got %+v", c)
	}
	super := hwv1alpha1.ReplicaSetSpec{Authorization: &hwv1alpha1.AuthorizationSpec{SuperUsers: []string{"User:app"}}}
	if c := compareClients(t, super, "", sourceACLs(reads), nil); c.Failed() || c.Principals != 1 {
		t.Errorf("for a super user, got %+v", c)
	}
}

func TestComparisonThatCannotRunFailsUnlessTheClusterIsOpen(t *testing.T) {
	for want, test := range map[string]struct {
		source nodeapi.MirrorACLs
		err    error
	}{
		"no broker responds":        {err: errors.New("no broker responds")},
		"Describe the cluster":      {source: nodeapi.MirrorACLs{Problem: nodeapi.Problemf(nodeapi.MirrorDenied, "Describe the cluster")}},
		"enforces no ACLs":          {source: nodeapi.MirrorACLs{Disabled: true}},
		"an application use orders": {source: sourceACLs("app allow read topic payments, mirror allow read topic *")},
	} {
		if c := compareClients(t, hwv1alpha1.ReplicaSetSpec{}, "* allow all topic *", test.source, test.err); !c.Failed() || !strings.Contains(fmt.Sprint(c.Unchecked), want) {
			t.Errorf("got %+v, want %q", c, want)
		}
		if c := compareClients(t, hwv1alpha1.ReplicaSetSpec{ClientAccess: hwv1alpha1.ClientAccessOpen}, "", test.source, test.err); c.Failed() {
			t.Errorf("in an open cluster, got %+v", c)
		}
	}
}

func TestASourceThatIsDownDoesNotBlockAForcedPromotion(t *testing.T) {
	for mode, want := range map[hwv1alpha1.PromotionMode]bool{hwv1alpha1.PromotionPlanned: true, hwv1alpha1.PromotionForced: false} {
		m := &hwv1alpha1.Mirror{Spec: hwv1alpha1.MirrorSpec{Promotion: &hwv1alpha1.MirrorPromotion{Mode: mode}}}
		if c := UncheckedClients(m, "the source is down"); !c.Failed() || c.Blocks() != want {
			t.Errorf("%s: failed %v, blocks %v", mode, c.Failed(), c.Blocks())
		}
	}
}
