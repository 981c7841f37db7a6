package caches

import (
	"reflect"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	// maxObjectBytes is the most that one object may take of a Budget.
	maxObjectBytes = 256 << 10
	// namespaceShares is how many namespaces it takes to exhaust a Budget.
	namespaceShares = 4
	// podExpansion is about how many times larger a Pod is in memory than encoded.
	podExpansion = 4
	// summaryAnnotation is not a valid key, so it cannot come from the API server, which also rejects an update that has it.
	summaryAnnotation = "cached summary"
)

// selectedLabels are the labels by which cached objects are listed or mapped to their ReplicaSet.
var selectedLabels = []string{"app.kubernetes.io/name", specs.LabelReplicaSet}

// Budget is the memory for whole objects that several informers share. It is safe for concurrent use.
type Budget struct {
	limit int64

	mu          sync.Mutex
	used        int64
	byNamespace map[string]int64
}

// NewBudget returns a Budget of limit bytes.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit, byNamespace: map[string]int64{}} }

// Account is one informer's use of a Budget.
type Account struct {
	budget  *Budget
	charged map[types.NamespacedName]int64 // guarded by budget.mu
}

// NewAccount returns an empty Account.
func (b *Budget) NewAccount() *Account {
	return &Account{budget: b, charged: map[types.NamespacedName]int64{}}
}

// Release returns everything to the Budget. Call it when the informer has stopped.
func (a *Account) Release() {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	for key := range a.charged {
		a.refund(key)
	}
}

func (a *Account) refund(key types.NamespacedName) {
	b := a.budget
	b.used -= a.charged[key]
	if b.byNamespace[key.Namespace] -= a.charged[key]; b.byNamespace[key.Namespace] == 0 {
		delete(b.byNamespace, key.Namespace)
	}
	delete(a.charged, key)
}

// admit returns what the cache stores for the latest version of an object: the object or its summary.
func (a *Account) admit(object client.Object) client.Object {
	object.SetManagedFields(nil)
	b, key, size := a.budget, client.ObjectKeyFromObject(object), sizeOf(object)
	b.mu.Lock()
	defer b.mu.Unlock()
	a.refund(key)
	if size > maxObjectBytes || b.used+size > b.limit || b.byNamespace[key.Namespace]+size > b.limit/namespaceShares {
		return summarize(object)
	}
	a.charged[key] = size
	b.used += size
	b.byNamespace[key.Namespace] += size
	return object
}

// remove refunds an object that leaves the cache.
func (a *Account) remove(object client.Object) {
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.refund(client.ObjectKeyFromObject(object))
}

// builtIn is implemented by the kinds that have a protobuf encoding, which custom resources lack.
type builtIn interface{ Size() int }

func sizeOf(object client.Object) int64 {
	size := int64(object.(builtIn).Size())
	if _, isPod := object.(*corev1.Pod); isPod {
		return size * podExpansion
	}
	return size
}

// concernsHighwater reports whether an object has one of Highwater's labels or a Highwater object as its controller.
func concernsHighwater(object client.Object) bool {
	for key := range object.GetLabels() {
		if strings.HasPrefix(key, hwv1alpha1.GroupVersion.Group+"/") {
			return true
		}
	}
	return controllerOf(object) != nil
}

// controllerOf returns the Highwater object that controls object, or nil. The API server does not bound the length of a
// reference, so one that is too long to be real counts as none.
func controllerOf(object client.Object) *metav1.OwnerReference {
	ref := metav1.GetControllerOfNoCopy(object)
	if ref == nil || !strings.HasPrefix(ref.APIVersion, hwv1alpha1.GroupVersion.Group+"/") ||
		len(ref.APIVersion)+len(ref.Kind)+len(ref.Name)+len(ref.UID) > 2*validation.DNS1123SubdomainMaxLength {
		return nil
	}
	return ref
}

func summarize(object client.Object) client.Object {
	summary := reflect.New(reflect.TypeOf(object).Elem()).Interface().(client.Object)
	summary.SetNamespace(object.GetNamespace())
	summary.SetName(object.GetName())
	summary.SetUID(object.GetUID())
	summary.SetResourceVersion(object.GetResourceVersion())
	summary.SetDeletionTimestamp(object.GetDeletionTimestamp())
	summary.SetAnnotations(map[string]string{summaryAnnotation: ""})
	labels := map[string]string{}
	for _, key := range selectedLabels {
		if value, set := object.GetLabels()[key]; set {
			labels[key] = value
		}
	}
	summary.SetLabels(labels)
	if ref := controllerOf(object); ref != nil {
		summary.SetOwnerReferences([]metav1.OwnerReference{*ref})
	}
	return summary
}

// IsSummary reports whether a cached object has to be read from the API server before its content is used.
func IsSummary(object metav1.Object) bool {
	_, marked := object.GetAnnotations()[summaryAnnotation]
	return marked
}
