package controllers_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
)

// newTopicFixture is newFixture for specs that create Topics.
func newTopicFixture(ctx context.Context) *fixture {
	f := newFixture(ctx)
	DeferCleanup(func(ctx SpecContext) {
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.ReplicaSet{}, client.InNamespace(f.namespace))).To(Succeed())
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Topic{}, client.InNamespace(f.namespace))).To(Succeed())
		Eventually(func() []hwv1alpha1.Topic { return f.topics(ctx, api) }).Should(BeEmpty(), "finalizers always end")
	})
	return f
}

func deletes(spec *hwv1alpha1.TopicSpec) { spec.DeletionPolicy = ptr(hwv1alpha1.DeletionDelete) }

func (f *fixture) newTopic(name string, partitions int32, edits ...func(*hwv1alpha1.TopicSpec)) *hwv1alpha1.Topic {
	t := &hwv1alpha1.Topic{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: f.namespace},
		Spec:       hwv1alpha1.TopicSpec{ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: "logs"}, Partitions: partitions, ReplicationFactor: ptr(int32(3))},
	}
	for _, edit := range edits {
		edit(&t.Spec)
	}
	return t
}

// createTopic creates t and waits until it is applied.
func createTopic(ctx context.Context, t *hwv1alpha1.Topic) *hwv1alpha1.Topic {
	GinkgoHelper()
	Expect(api.Create(ctx, t)).To(Succeed())
	eventuallyApplied(ctx, t)
	return t
}

func eventuallyApplied(ctx context.Context, t *hwv1alpha1.Topic) {
	GinkgoHelper()
	eventuallyTopic(ctx, t, hwv1alpha1.TopicAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted)
	eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
}

// eventuallyTopic refreshes t until it has a condition, and returns the message.
func eventuallyTopic(ctx context.Context, t *hwv1alpha1.Topic, condition string, status metav1.ConditionStatus, reason string) (message string) {
	GinkgoHelper()
	eventuallyStored(func(g Gomega, from client.Reader) {
		var latest hwv1alpha1.Topic
		g.Expect(from.Get(ctx, client.ObjectKeyFromObject(t), &latest)).To(Succeed())
		c := meta.FindStatusCondition(latest.Status.Conditions, condition)
		g.Expect(c).To(HaveValue(And(HaveField("Status", status), HaveField("Reason", reason), HaveField("ObservedGeneration", latest.Generation))))
		*t, message = latest, c.Message
	})
	return message
}

func eventuallyRejected(ctx context.Context, t *hwv1alpha1.Topic, reason string) (message string) {
	GinkgoHelper()
	return eventuallyTopic(ctx, t, hwv1alpha1.TopicAccepted, metav1.ConditionFalse, reason)
}

func deleteAndWait(ctx context.Context, object client.Object, options ...client.DeleteOption) {
	GinkgoHelper()
	Expect(api.Delete(ctx, object, options...)).To(Succeed())
	eventuallyDeleted(ctx, object)
}

func eventuallyDeleted(ctx context.Context, object client.Object) {
	GinkgoHelper()
	Eventually(func() metav1.StatusReason {
		return apierrors.ReasonForError(api.Get(ctx, client.ObjectKeyFromObject(object), object))
	}).Should(Equal(metav1.StatusReasonNotFound))
}

func (f *fixture) topics(ctx context.Context, from client.Reader) []hwv1alpha1.Topic {
	GinkgoHelper()
	var list hwv1alpha1.TopicList
	Expect(from.List(ctx, &list, client.InNamespace(f.namespace))).To(Succeed())
	return list.Items
}

// childrenOf returns the Partitions that t controls, by index.
func childrenOf(ctx context.Context, t *hwv1alpha1.Topic) []hwv1alpha1.Partition {
	GinkgoHelper()
	var list hwv1alpha1.PartitionList
	Expect(api.List(ctx, &list, client.InNamespace(t.Namespace))).To(Succeed())
	children := slices.DeleteFunc(list.Items, func(p hwv1alpha1.Partition) bool { return !metav1.IsControlledBy(&p, t) })
	slices.SortFunc(children, func(a, b hwv1alpha1.Partition) int { return int(a.Spec.Index - b.Spec.Index) })
	return children
}

// topicRequests returns the admin requests that concern topics. A repeated request is listed once: the operator may
// repeat one that it has not seen committed yet.
func (f *fixture) topicRequests() []string {
	return slices.Compact(slices.DeleteFunc(f.cluster.Calls(), func(call string) bool {
		return strings.HasPrefix(call, "alter brokers: set map[min.insync.replicas:") || strings.HasPrefix(call, "alter backup: [tenant.")
	}))
}

func (f *fixture) hasKafkaTopic(name string) bool {
	_, found := f.cluster.Partition(name, 0)
	return found
}

// settleTopics is settle that includes the Topics. It returns the versions of all objects and events.
func (f *fixture) settleTopics(ctx context.Context) (versions map[objectName]string) {
	GinkgoHelper()
	snapshot := func(from client.Reader) map[objectName]string {
		all := f.watched(ctx, from)
		for _, t := range f.topics(ctx, from) {
			all[nameOf(&t, t.Name)] = t.ResourceVersion
		}
		return all
	}
	Eventually(func(g Gomega) {
		versions = snapshot(operator)
		for range 2 {
			reconciled := operator.fromNow()
			f.settle(ctx)
			Eventually(func() bool {
				return !slices.ContainsFunc(f.topics(ctx, operator), func(t hwv1alpha1.Topic) bool {
					return !reconciled(reconcileKey{f.namespace, nameOf(&t, t.Name)})
				})
			}).Should(BeTrue())
		}
		g.Expect(snapshot(api)).To(Equal(versions))
	}).Should(Succeed(), "the Topics do not settle")
	for _, event := range f.allEvents(ctx) {
		versions[nameOf(&event, event.Name)] = fmt.Sprint(event.Reason, event.Note)
	}
	return versions
}

// holdTopic blocks the reconciliations of a Topic that start from now on, and waits for the earlier ones to end.
func (f *fixture) holdTopic(name string) (release func()) {
	GinkgoHelper()
	held, released := make(chan struct{}, 1), make(chan struct{})
	operator.mu.Lock()
	operator.hooks[reconcileKey{f.namespace, nameOf(&hwv1alpha1.Topic{}, name)}] = func(context.Context) {
		select {
		case held <- struct{}{}:
		default:
		}
		<-released
	}
	operator.mu.Unlock()
	release = sync.OnceFunc(func() { close(released) })
	DeferCleanup(release)
	clusters.notify(cluster.Change{ReplicaSet: client.ObjectKey{Namespace: f.namespace, Name: setName.name}, Everything: true})
	Eventually(held).Should(Receive())
	return release
}
