package features

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	// copyGroup has the same CRDs as Highwater's API group, but no operator.
	copyGroup = "copies.highwater.dev"
	// maxCopies bounds how many objects of a kind the bare client writes. Its time is scaled to the full number.
	maxCopies = 150
	// bareWorkers equals the operator's workers for the Partitions or Users of one ReplicaSet.
	bareWorkers = 8
)

// installCopies creates the CRDs of copyGroup from the installed ones.
func (c *cluster) installCopies(ctx context.Context) error {
	for _, plural := range []string{"topics", "partitions", "hwusers"} {
		crd, err := c.Kubectl(ctx, "get", "crd", plural+"."+hwv1alpha1.GroupVersion.Group, "-o", "json")
		if err != nil {
			return err
		}
		var original unstructured.Unstructured
		if err := original.UnmarshalJSON(crd); err != nil {
			return err
		}
		copied := copyOf(&original, plural+"."+copyGroup)
		spec, _ := copied.Object["spec"].(map[string]any)
		names, _ := spec["names"].(map[string]any)
		spec["group"], names["shortNames"], names["categories"] = copyGroup, nil, nil
		if err := c.Client.Create(ctx, copied); err != nil {
			return err
		}
	}
	return c.kubectl(ctx, "wait", "--for=condition=Established", "crd", "--all")()
}

// copyOf returns an object without its status and without the metadata that the API server and the operator have added.
func copyOf(original *unstructured.Unstructured, name string) *unstructured.Unstructured {
	copied := original.DeepCopy()
	delete(copied.Object, "metadata")
	delete(copied.Object, "status")
	copied.SetNamespace(original.GetNamespace())
	copied.SetName(name)
	if kind := copied.GroupVersionKind(); kind.Group == hwv1alpha1.GroupVersion.Group {
		copied.SetGroupVersionKind(schema.GroupVersionKind{Group: copyGroup, Version: kind.Version, Kind: kind.Kind})
	}
	return copied
}

// A sample has some of the objects of a kind whose names have a prefix.
type sample struct {
	objects []unstructured.Unstructured
	total   int
}

func (c *cluster) sample(ctx context.Context, list *unstructured.UnstructuredList, prefix string) (s sample, _ error) {
	if err := c.Client.List(ctx, list, client.InNamespace(devcluster.Namespace)); err != nil {
		return s, err
	}
	for _, object := range list.Items {
		if !strings.HasPrefix(object.GetName(), prefix) {
			continue
		}
		s.total++
		if s.total <= maxCopies {
			s.objects = append(s.objects, object)
		}
	}
	if s.total == 0 {
		return s, fmt.Errorf("%s has no object with the prefix %q", list.GetKind(), prefix)
	}
	return s, nil
}

// timeBareCreation measures the least that the objects cost: a creation, and 1 status if the kind has one.
func (c *cluster) timeBareCreation(ctx context.Context, prefix string, lists ...*unstructured.UnstructuredList) (total time.Duration, _ error) {
	for _, list := range lists {
		s, err := c.sample(ctx, list, prefix)
		if err != nil {
			return 0, err
		}
		took, err := s.timeEach(func(original *unstructured.Unstructured) error {
			if err := c.Client.Create(ctx, copyOf(original, "copy-"+original.GetName())); err != nil {
				return err
			}
			return c.copyStatus(ctx, original)
		})
		if err != nil {
			return 0, err
		}
		total += took
	}
	return total, nil
}

// timeBareStatuses measures 1 status write for each object. timeBareCreation must have copied them.
func (c *cluster) timeBareStatuses(ctx context.Context, list *unstructured.UnstructuredList, prefix string) (time.Duration, error) {
	s, err := c.sample(ctx, list, prefix)
	if err != nil {
		return 0, err
	}
	return s.timeEach(func(original *unstructured.Unstructured) error { return c.copyStatus(ctx, original) })
}

// copyStatus writes an object's status to its copy by server-side apply, as most operators do.
func (c *cluster) copyStatus(ctx context.Context, original *unstructured.Unstructured) error {
	status, has := original.Object["status"]
	if !has {
		return nil
	}
	copied := copyOf(original, "copy-"+original.GetName())
	delete(copied.Object, "spec")
	copied.Object["status"] = status
	return c.Client.Status().Apply(ctx, client.ApplyConfigurationFromUnstructured(copied), client.FieldOwner("bare"), client.ForceOwnership)
}

func (s sample) timeEach(write func(*unstructured.Unstructured) error) (time.Duration, error) {
	var writes errgroup.Group
	writes.SetLimit(bareWorkers)
	began := time.Now()
	for i := range s.objects {
		writes.Go(func() error { return write(&s.objects[i]) })
	}
	err := writes.Wait()
	return time.Since(began) * time.Duration(s.total) / time.Duration(len(s.objects)), err
}
