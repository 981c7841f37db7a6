package forecast

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/tenancy"
)

// store holds objects by Go type, in name order. It replaces a stored object instead of modifying it. Only Topics and
// Partitions can be in several namespaces.
type store struct {
	objects map[reflect.Type][]client.Object
	indexes map[index]client.IndexerFunc
}

type index struct {
	kind  reflect.Type
	field string
}

func newStore() *store {
	return &store{objects: map[reflect.Type][]client.Object{}, indexes: map[index]client.IndexerFunc{}}
}

// IndexField implements client.FieldIndexer.
func (s *store) IndexField(_ context.Context, object client.Object, field string, extract client.IndexerFunc) error {
	s.indexes[index{reflect.TypeOf(object), field}] = extract
	return nil
}

// compareNamespace treats an empty namespace as equal to any.
func compareNamespace(o client.Object, namespace string) int {
	if _, several := o.(tenancy.TopicObject); !several || namespace == "" {
		return 0
	}
	return strings.Compare(o.GetNamespace(), namespace)
}

func (s *store) search(kind reflect.Type, key client.ObjectKey) (int, bool) {
	return slices.BinarySearchFunc(s.objects[kind], key, func(o client.Object, key client.ObjectKey) int {
		return cmp.Or(strings.Compare(o.GetName(), key.Name), compareNamespace(o, key.Namespace))
	})
}

// find returns the object with the type of like and the given key, or nil.
func (s *store) find(like client.Object, key client.ObjectKey) client.Object {
	kind := reflect.TypeOf(like)
	if i, found := s.search(kind, key); found {
		return s.objects[kind][i]
	}
	return nil
}

func (s *store) put(object client.Object) {
	kind := reflect.TypeOf(object)
	if i, found := s.search(kind, client.ObjectKeyFromObject(object)); found {
		s.objects[kind][i] = object
	} else {
		s.objects[kind] = slices.Insert(s.objects[kind], i, object)
	}
}

func (s *store) remove(object client.Object) {
	kind := reflect.TypeOf(object)
	if i, found := s.search(kind, client.ObjectKeyFromObject(object)); found {
		s.objects[kind] = slices.Delete(s.objects[kind], i, i+1)
	}
}

// list fills a list with the objects that match the namespace, the label selector and the indexed fields.
func (s *store) list(list client.ObjectList, options *client.ListOptions) error {
	kind := reflect.PointerTo(field(list, "Items").Type().Elem())
	matches := slices.DeleteFunc(slices.Clone(s.objects[kind]), func(o client.Object) bool { return compareNamespace(o, options.Namespace) != 0 })
	if selector := options.LabelSelector; selector != nil {
		matches = slices.DeleteFunc(matches, func(o client.Object) bool { return !selector.Matches(labels.Set(o.GetLabels())) })
	}
	if options.FieldSelector != nil {
		for _, required := range options.FieldSelector.Requirements() {
			extract := s.indexes[index{kind, required.Field}]
			if extract == nil {
				return fmt.Errorf("list %s: no index for %s", kind, required.Field)
			}
			matches = slices.DeleteFunc(matches, func(o client.Object) bool { return !slices.Contains(extract(o), required.Value) })
		}
	}
	items := make([]runtime.Object, len(matches))
	for i, object := range matches {
		if items[i] = object; options.UnsafeDisableDeepCopy == nil || !*options.UnsafeDisableDeepCopy {
			items[i] = object.DeepCopyObject()
		}
	}
	return meta.SetList(list, items)
}

// all returns the stored objects of a type. The caller must not modify them.
func all[T client.Object](s *store) (objects []T) {
	for _, object := range s.objects[reflect.TypeFor[T]()] {
		objects = append(objects, object.(T))
	}
	return objects
}

// get returns a stored object, or nil. The caller must not modify it.
func get[T client.Object](s *store, name string) (object T) {
	object, _ = s.find(object, client.ObjectKey{Name: name}).(T)
	return object
}

func clone(object client.Object) client.Object { return object.DeepCopyObject().(client.Object) }

// field returns a field of the struct that object points to. It is invalid if there is none.
func field(object runtime.Object, name string) reflect.Value {
	return reflect.ValueOf(object).Elem().FieldByName(name)
}
