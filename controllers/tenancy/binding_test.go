package tenancy

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestAGrantStaysWithTheNamespaceThatHadIt(t *testing.T) {
	set := &resolved.ReplicaSet{}
	set.Namespace = "kafka"
	for _, step := range []struct {
		name      string
		uid       types.UID
		confirmed string
		removed   bool
		granted   bool
	}{
		{name: "the namespace does not exist yet", granted: true},
		{name: "it is created", uid: "1", granted: true},
		{name: "a wrong UID is written", uid: "1", confirmed: "typo"},
		{name: "that is reverted", uid: "1", granted: true},
		{name: "the namespace is deleted", granted: true},
		{name: "it is recreated", uid: "2"},
		{name: "it is deleted again"},
		{name: "it is recreated again", uid: "3"},
		{name: "an earlier one is confirmed", uid: "3", confirmed: "2"},
		{name: "the present one is confirmed", uid: "3", confirmed: "3", granted: true},
		{name: "the confirmation is removed", uid: "3", granted: true},
		{name: "another recreation", uid: "4"},
		{name: "the grant is removed", uid: "4", removed: true},
		{name: "it is added again", uid: "4", granted: true},
	} {
		set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", NamespaceUID: step.confirmed, Prefix: "shop."}}
		if step.removed {
			set.Spec.Tenants = nil
		}
		if got := Admits(set, "shop", step.uid); step.uid != "" && got != step.granted {
			t.Errorf("%s: before the status is written, admitted is %t", step.name, got)
		}
		set.Status.Tenants = Bind(set, set.Status.Tenants, map[string]types.UID{"shop": step.uid})
		_, granted := For(set, "shop")
		if problems := Unconfirmed(set, set.Status.Tenants); granted != step.granted || (len(problems) == 0) != (granted || step.removed) {
			t.Errorf("%s: granted is %t, with the problems %q", step.name, granted, problems)
		} else if len(problems) > 0 && !strings.Contains(problems[0], "spec.readers") {
			t.Errorf("%s: %q does not warn of shared topics", step.name, problems[0])
		}
	}
}
