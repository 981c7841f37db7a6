package session

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// onePerPage serves ReplicaSets with these names.
type onePerPage []string

func (names onePerPage) Get(_ context.Context, key client.ObjectKey, object client.Object, _ ...client.GetOption) error {
	for _, name := range names {
		if name == key.Name {
			object.SetName(name)
			return nil
		}
	}
	return apierrors.NewNotFound(hwv1alpha1.GroupVersion.WithResource("hwreplicasets").GroupResource(), key.Name)
}

func (names onePerPage) List(_ context.Context, list client.ObjectList, options ...client.ListOption) error {
	i, _ := strconv.Atoi(new(client.ListOptions).ApplyOptions(options).Continue)
	if i < len(names) {
		list.(*hwv1alpha1.ReplicaSetList).Items = []hwv1alpha1.ReplicaSet{hwv1alpha1.ReplicaSet(*replicaSet(names[i]))}
	}
	if i+1 < len(names) {
		list.SetContinue(fmt.Sprint(i + 1))
	}
	return nil
}

func TestChoosingAReplicaSet(t *testing.T) {
	for _, c := range []struct {
		existing   onePerPage
		name, want string
		code       int
	}{
		{onePerPage{"a"}, "", "a", ExitOK},
		{onePerPage{"a", "b"}, "b", "b", ExitOK},
		{onePerPage{"a", "b", "c"}, "", "3 ReplicaSets (a, b, c); choose one with --replicaset", ExitUsage},
		{nil, "", "namespace kafka has no Highwater ReplicaSet", ExitError},
		{onePerPage{"a"}, "b", `"b" not found in namespace kafka`, ExitError},
	} {
		rs, err := chooseReplicaSet(t.Context(), c.existing, "kafka", c.name)
		if ExitCode(err) != c.code || err == nil && rs.Name != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q among %v: got %v, %v; want %q with exit code %d", c.name, c.existing, rs, err, c.want, c.code)
		}
	}
}

// mirrorLister serves a Mirror for each of the ReplicaSets a and b, or its error.
type mirrorLister struct {
	client.Reader
	err error
}

func (l mirrorLister) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	mirrors := make([]hwv1alpha1.Mirror, 2)
	mirrors[0].Spec.ReplicaSetRef.Name, mirrors[1].Spec.ReplicaSetRef.Name = "a", "b"
	list.(*hwv1alpha1.MirrorList).Items = mirrors
	return l.err
}

func TestMirrorsAreThoseOfTheReplicaSetAndNeedNoCRD(t *testing.T) {
	list := func(err error) ([]hwv1alpha1.Mirror, error) {
		return Mirrors(t.Context(), mirrorLister{err: err}, replicaSet("b"))
	}
	if got, err := list(nil); err != nil || len(got) != 1 || got[0].Spec.ReplicaSetRef.Name != "b" {
		t.Errorf("got %v, %v", got, err)
	}
	resource := hwv1alpha1.GroupVersion.WithResource("mirrors").GroupResource()
	for _, missing := range []error{&meta.NoKindMatchError{}, apierrors.NewNotFound(resource, "")} {
		if got, err := list(missing); err != nil || len(got) > 0 {
			t.Errorf("after %T: got %v, %v", missing, got, err)
		}
	}
	if got, err := list(apierrors.NewForbidden(resource, "", nil)); !apierrors.IsForbidden(err) || len(got) > 0 {
		t.Errorf("without the permission: got %v, %v", got, err)
	}
}
