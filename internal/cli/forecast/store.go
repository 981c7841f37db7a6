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
	objects map[reflect.Type]sortedObjects
	// indexes are by type and field. The reconcilers query them for every object, so a scan would be quadratic.
	indexes map[reflect.Type]map[string]index
}

type index struct {
	extract client.IndexerFunc
	byValue map[string]sortedObjects
}

func (x index) put(object client.Object) {
	for _, value := range x.extract(object) {
		x.byValue[value] = x.byValue[value].put(object)
	}
}

func (x index) remove(object client.Object) {
	for _, value := range x.extract(object) {
		x.byValue[value] = x.byValue[value].remove(object)
	}
}

func newStore() *store {
	return &store{objects: map[reflect.Type]sortedObjects{}, indexes: map[reflect.Type]map[string]index{}}
}

// IndexField implements client.FieldIndexer.
func (s *store) IndexField(_ context.Context, object client.Object, field string, extract client.IndexerFunc) error {
	kind, x := reflect.TypeOf(object), index{extract, map[string]sortedObjects{}}
	for _, stored := range s.objects[kind] {
		x.put(stored)
	}
	if s.indexes[kind] == nil {
		s.indexes[kind] = map[string]index{}
	}
	s.indexes[kind][field] = x
	return nil
}

// compareNamespace treats an empty namespace as equal to any.
func compareNamespace(o client.Object, namespace string) int {
	if _, several := o.(tenancy.TopicObject); !several || namespace == "" {
		return 0
	}
	return strings.Compare(o.GetNamespace(), namespace)
}

type sortedObjects []client.Object

func (s sortedObjects) search(key client.ObjectKey) (int, bool) {
	return slices.BinarySearchFunc(s, key, func(o client.Object, key client.ObjectKey) int {
		return cmp.Or(strings.Compare(o.GetName(), key.Name), compareNamespace(o, key.Namespace))
	})
}

func (s sortedObjects) put(object client.Object) sortedObjects {
	i, found := s.search(client.ObjectKeyFromObject(object))
	if !found {
		return slices.Insert(s, i, object)
	}
	s[i] = object
	return s
}

func (s sortedObjects) remove(object client.Object) sortedObjects {
	if i, found := s.search(client.ObjectKeyFromObject(object)); found {
		return slices.Delete(s, i, i+1)
	}
	return s
}

// find returns the object with the type of like and the given key, or nil.
func (s *store) find(like client.Object, key client.ObjectKey) client.Object {
	objects := s.objects[reflect.TypeOf(like)]
	if i, found := objects.search(key); found {
		return objects[i]
	}
	return nil
}

func (s *store) put(object client.Object) {
	kind := reflect.TypeOf(object)
	s.unindex(object)
	s.objects[kind] = s.objects[kind].put(object)
	for _, x := range s.indexes[kind] {
		x.put(object)
	}
}

func (s *store) remove(object client.Object) {
	kind := reflect.TypeOf(object)
	s.unindex(object)
	s.objects[kind] = s.objects[kind].remove(object)
}

// unindex removes the stored version of an object from the indexes.
func (s *store) unindex(object client.Object) {
	if stored := s.find(object, client.ObjectKeyFromObject(object)); stored != nil {
		for _, x := range s.indexes[reflect.TypeOf(object)] {
			x.remove(stored)
		}
	}
}

// list fills a list with the objects that match the namespace, the label selector and an indexed field.
func (s *store) list(list client.ObjectList, options *client.ListOptions) error {
	kind := reflect.PointerTo(field(list, "Items").Type().Elem())
	candidates := s.objects[kind]
	if selector := options.FieldSelector; selector != nil && !selector.Empty() {
		required := selector.Requirements()
		x, indexed := s.indexes[kind][required[0].Field]
		if !indexed || len(required) > 1 {
			return fmt.Errorf("list %s: no index for %s", kind, selector)
		}
		candidates = x.byValue[required[0].Value]
	}
	matches := slices.DeleteFunc(slices.Clone(candidates), func(o client.Object) bool {
		return compareNamespace(o, options.Namespace) != 0 || options.LabelSelector != nil && !options.LabelSelector.Matches(labels.Set(o.GetLabels()))
	})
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
