package plan

import (
	"context"
	"errors"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/visible"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// hiddenReplicaSet is the API server for a tenant.
type hiddenReplicaSet struct{ storedTopics }

func (hiddenReplicaSet) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no Role"))
}

func TestGroupConfigsAreValidatedOrBlockThePlan(t *testing.T) {
	const limit = "share.delivery.count.limit"
	user := func(name string, value hwv1alpha1.ConfigValue) *hwv1alpha1.User {
		u := tenantReaderOf("shop.orders")
		u.Spec.Groups = []hwv1alpha1.UserGroup{{Name: "shop.jobs", Config: map[string]hwv1alpha1.ConfigValue{name: value}}}
		return u
	}
	applied := user(limit, "8")
	applied.Status.Conditions = []metav1.Condition{
		{Type: hwv1alpha1.UserAccepted, Status: metav1.ConditionTrue, Reason: hwv1alpha1.ReasonAccepted},
		{Type: hwv1alpha1.UserReady, Status: metav1.ConditionTrue},
	}
	held := applied.DeepCopy()
	held.Status.Conditions[0].Reason = hwv1alpha1.ReasonOmissionHeld
	for name, c := range map[string]struct {
		before, after *hwv1alpha1.User
		hidden        int
		// unread is an administrator who cannot read the metadata.
		unread bool
		want   []string
	}{
		"valid":                       {after: user(limit, "8")},
		"out of range":                {after: user(limit, "99"), want: []string{hwv1alpha1.ReasonInvalidSpec}},
		"unknown name":                {after: user("share.limit", "8"), want: []string{hwv1alpha1.ReasonInvalidSpec}},
		"dead letters":                {after: user(brokerconfig.DeadLetterTopic, "shop.dlq.jobs")},
		"dead letters without dlq.":   {after: user(brokerconfig.DeadLetterTopic, "shop.jobs"), want: []string{hwv1alpha1.ReasonInvalidSpec}},
		"may replace hidden configs":  {after: user(limit, "8"), hidden: 1, want: []string{forecast.NotChecked}},
		"known from the stored User":  {before: applied, after: user(limit, "9"), hidden: 2},
		"stored with a held omission": {before: held, after: user(limit, "9"), hidden: 1, want: []string{forecast.NotChecked}},
		"without metadata":            {after: user(limit, "8"), unread: true, want: []string{forecast.NotChecked}},
		"unchanged, without metadata": {before: applied, after: applied, unread: true},
	} {
		var stored []hwv1alpha1.User
		change := outcome{after: c.after}
		if c.before != nil {
			stored, change.before = append(stored, *c.before), c.before
		}
		groups := forecast.GroupsOfTenant(metadata.Empty(), visible.Metadata{Tenant: &visible.Tenant{HiddenGroups: c.hidden}}, "shop.", stored)
		views := tenantViews{known: map[tenantKey]tenantView{{c.after.ReplicaSetKey(), "shop"}: {groups: groups}}}
		var kube client.Reader = hiddenReplicaSet{}
		if c.unread {
			kube = storedAccess{set: &hwv1alpha1.ReplicaSet{}}
		}
		var report ChangeReport
		if err := checkGroups(t.Context(), kube, views, nil, []outcome{change}, &report); err != nil {
			t.Fatal(err)
		}
		var reasons []string
		for _, blocker := range report.Plans[0].Blockers {
			reasons = append(reasons, blocker.Reason)
		}
		if !slices.Equal(reasons, c.want) || report.Blocked != (c.want != nil) {
			t.Errorf("%s: blocked %t by %v, want %v", name, report.Blocked, report.Plans[0].Blockers, c.want)
		}
	}
}
