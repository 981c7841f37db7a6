package user

import (
	"errors"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestAUserWithAnUnenforceableACLOnlyLosesWhatItWithdraws(t *testing.T) {
	denial := topicRule(hwv1alpha1.PermissionDeny, "denied", hwv1alpha1.OperationRead)
	b, u := newBench(t), newUser(hwv1alpha1.UserExternal, "1", allowRead("moved"), denial, allowRead("withdrawn"))
	b.apply(u, "")
	u.Spec.ACLs[0].Host, u.Spec.ACLs[1].Host, u.Spec.ACLs[2] = "10.0.0.0/8", "10.1.0.0/16", allowRead("new")
	if _, err := unenforceable(b.stored(u), u); !errors.Is(err, access.ErrRangesDisabled) {
		t.Fatalf("got %v", err)
	}
	if p := planHold(b.stored(u), u, nil); p.String() != "removed ACLs (1)" || p[0].remove[0].name != "withdrawn" {
		t.Errorf("got %+v", []step(p))
	}
	b.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
	if _, err := unenforceable(b.stored(u), u); err != nil {
		t.Error(err)
	}
}

func TestAnUnenforceableACLDoesNotDelayAnotherDenial(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserExternal, "1", allowRead("*"))
	b.apply(u, "")
	ranged := topicRule(hwv1alpha1.PermissionDeny, "ranged", hwv1alpha1.OperationRead)
	ranged.Host = "10.0.0.0/8"
	u.Spec.ACLs = append(u.Spec.ACLs, ranged, topicRule(hwv1alpha1.PermissionDeny, "secret", hwv1alpha1.OperationRead))
	if p := planHold(b.stored(u), u, nil); p.String() != "added ACLs (1)" || p[0].create[0].name != "secret" {
		t.Errorf("got %+v", []step(p))
	}
}
