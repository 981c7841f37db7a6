package plan

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/internal/cli/forecast"
)

// storedTopics lists the same Topics and Partitions in every namespace.
type storedTopics struct {
	topics     []hwv1alpha1.Topic
	partitions []hwv1alpha1.Partition
	err        error
}

func (storedTopics) Get(_ context.Context, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
}

func (s storedTopics) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	switch list := list.(type) {
	case *hwv1alpha1.TopicList:
		list.Items = s.topics
		return s.err
	case *hwv1alpha1.PartitionList:
		list.Items = s.partitions
	}
	return nil
}

func TestAdministratorsPartitionEndsTheSharingOfATenantsTopic(t *testing.T) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "bank", Prefix: "bank.", Topics: &hwv1alpha1.TenantTopics{}}, {Namespace: "shop", Prefix: "shop."}}
	topic := hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "bank", Name: "bank.rates"}}
	topic.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}
	topic.Spec.Readers = []hwv1alpha1.TopicReader{{Namespace: "shop"}}
	partition := hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "bank.rates"}}
	partition.Spec.ReplicaSetRef.Name = "logs"
	for name, c := range map[string]struct {
		stored  []hwv1alpha1.Partition
		applied client.Object
		want    bool
	}{
		"none":    {want: true},
		"stored":  {stored: []hwv1alpha1.Partition{partition}},
		"applied": {applied: &partition},
	} {
		kube := storedTopics{topics: []hwv1alpha1.Topic{topic}, partitions: c.stored}
		if got, err := sharedAfter(t.Context(), kube, omission.InForce(set), []outcome{{after: c.applied}}, "bank.rates", "shop"); err != nil || got != c.want {
			t.Errorf("%s: shared is %t, %v", name, got, err)
		}
	}
}

func TestAUserOfASharedTopicIsPlannedWithItsReaders(t *testing.T) {
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "logs"}}
	set.Spec.Tenants = &[]hwv1alpha1.Tenant{{Namespace: "shop", Prefix: "shop.", Users: &hwv1alpha1.TenantUsers{MaxUsers: 1}}}
	set.Spec.Authorization = &hwv1alpha1.AuthorizationSpec{}
	private := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "rates"}}
	private.Spec.ReplicaSetRef.Name = "logs"
	shared := private.DeepCopy()
	shared.Spec.Readers = []hwv1alpha1.TopicReader{{Namespace: "shop"}}
	for name, c := range map[string]struct {
		stored           storedTopics
		applied          client.Object
		blocked, assumed bool
	}{
		"shared":                {stored: storedTopics{topics: []hwv1alpha1.Topic{*shared}}},
		"private":               {stored: storedTopics{topics: []hwv1alpha1.Topic{*private}}, blocked: true},
		"shared by the change":  {stored: storedTopics{topics: []hwv1alpha1.Topic{*private}}, applied: shared},
		"revoked by the change": {stored: storedTopics{topics: []hwv1alpha1.Topic{*shared}}, applied: private, blocked: true},
		"unreadable":            {stored: storedTopics{err: apierrors.NewForbidden(schema.GroupResource{}, "", nil)}, blocked: true, assumed: true},
	} {
		var report ChangeReport
		err := checkTenantUsers(t.Context(), c.stored, tenantViews{}, nil, []outcome{{after: set}, {after: c.applied}, {after: tenantReaderOf("rates")}}, &report)
		if assumed := len(report.Plans) > 0 && len(report.Plans[0].Assumptions) > 0; err != nil || report.Blocked != c.blocked || assumed != c.assumed {
			t.Errorf("%s: blocked %t, assumed %t, %v", name, report.Blocked, assumed, err)
		}
	}
	for reason, losses := range map[string][]forecast.Notice{
		forecast.AccessOpened: forecast.ObjectLosses(nil, shared), forecast.AccessCut: forecast.ObjectLosses(shared, private),
	} {
		if len(losses) != 1 || losses[0].Reason != reason {
			t.Errorf("got %v, want %s", losses, reason)
		}
	}
}
