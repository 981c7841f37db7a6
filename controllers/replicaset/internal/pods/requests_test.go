package pods

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// requestAdmission responds to the creation of a pod according to whether it has requests.
type requestAdmission struct {
	client.Client
	with, without error
}

func (a requestAdmission) Create(_ context.Context, object client.Object, _ ...client.CreateOption) error {
	if len(object.(*corev1.Pod).Spec.Containers[0].Resources.Requests) > 0 {
		return a.with
	}
	return a.without
}

func TestRejectedDefaultRequestsAreDropped(t *testing.T) {
	forbid := func(cause string) error {
		return apierrors.NewForbidden(corev1.Resource("pods"), "logs-0", errors.New(cause))
	}
	minimum, quota, other := forbid("minimum cpu usage per Container is 200m"), forbid("exceeded quota: cpu"), forbid("no such PriorityClass")
	unavailable := apierrors.NewServiceUnavailable("try again")
	for name, c := range map[string]struct{ with, without, want error }{
		"admitted":                     {nil, other, nil},
		"below a LimitRange's minimum": {minimum, nil, nil},
		"another cause remains":        {minimum, other, other},
		"quota is full":                {quota, forbid("must specify requests.cpu"), quota},
		"not a rejection":              {unavailable, nil, unavailable},
	} {
		rs, node := &resolved.ReplicaSet{}, specs.Node{Role: hwv1alpha1.RoleData}
		pod, err := specs.Pod(rs, node, specs.Identity{}, "image")
		if err != nil {
			t.Fatal(err)
		}
		api := &kube.API{Client: requestAdmission{with: c.with, without: c.without}}
		if err := (Template{RS: rs}).Submit(t.Context(), api, node, pod); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
