package features

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	partitionsPerTopic = 3
	// maxWritesFactor bounds the writes of a creation, as a multiple of the bare client's. The operator also needs a
	// finalizer, a claim and events.
	maxWritesFactor = 2.0
)

var (
	applyTopics = feature{"Topics of 3 partitions until `Ready`", "a bare client's writes"}
	applyUsers  = feature{"Users until `Ready`", "a bare client's writes"}
	showFailure = feature{"Partitions show a broker's failure", "a bare client's writes"}
)

// objects are the Topics and Users of one size.
type objects struct {
	*cluster
	admin *kgo.Client
	// prefix starts their names.
	prefix string
	count  int
}

func (r *run) manyObjects(ctx context.Context) error {
	for _, s := range r.sizes {
		err := r.withCluster(ctx, func(c *cluster) (err error) {
			o := &objects{cluster: c, prefix: "shop-", count: s.objects}
			if err := c.installCopies(ctx); err != nil {
				return err
			}
			if o.admin, err = c.start(ctx, ""); err != nil {
				return err
			}
			defer o.admin.Close()
			for _, step := range []func(context.Context, *objects) error{r.timeUsers, r.timeTopics, r.timeCommands, r.timeFailure} {
				if err := step(ctx, o); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// each returns a document for each object's name.
func (o *objects) each(document func(name string) string) (all []string) {
	for i := range o.count {
		all = append(all, document(fmt.Sprint(o.prefix, i)))
	}
	return all
}

func (r *run) timeTopics(ctx context.Context, o *objects) error {
	topics := o.each(func(name string) string { return topicManifest(name, partitionsPerTopic, "retention: {time: 3d}") })
	const bareWrites = 2 * (1 + partitionsPerTopic)
	return r.timeCreation(ctx, o, applyTopics, hwv1alpha1.KindTopic, topics, listOf(hwv1alpha1.KindPartition), bareWrites)
}

func (r *run) timeUsers(ctx context.Context, o *objects) error {
	users := o.each(func(name string) string {
		return manifest(hwv1alpha1.KindUser, name, fmt.Sprintf("replicaSetRef: {name: %s}, authentication: {type: Password}, quotas: {consumerByteRate: 20Mi}, "+
			"acls: [{resource: {type: Topic, name: %[2]s}, operations: [Read, Write]}, {resource: {type: Group, name: %[2]s}, operations: [Read]}]", replicaSet, name))
	})
	secrets := &unstructured.UnstructuredList{}
	secrets.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	const bareWrites = 3
	return r.timeCreation(ctx, o, applyUsers, hwv1alpha1.KindUser, users, secrets, bareWrites)
}

// timeCreation applies objects of a kind. children lists what the operator creates for them, and bareWrites is what the
// bare client needs for one object with its children.
func (r *run) timeCreation(ctx context.Context, o *objects, f feature, kind string, documents []string, children *unstructured.UnstructuredList, bareWrites float64) error {
	before, err := o.requests(ctx)
	if err != nil {
		return err
	}
	took, err := o.timeApply(ctx, ready(kind, o.prefix, o.count), documents...)
	if err != nil {
		return err
	}
	after, err := o.requestsWhenIdle(ctx)
	if err != nil {
		return err
	}
	reference, err := o.timeBareCreation(ctx, o.prefix, listOf(kind), children)
	if err != nil {
		return err
	}
	input, sent := fmt.Sprint(o.count), after.since(before)
	program.Logf("requests: %s", sent)
	writes := sent.writes() / float64(o.count)
	r.results.addTimes(f, input, took, reference)
	r.results.add(feature{"API writes per " + kind, "the bare client's"}, input, fmt.Sprintf("%.1f (%.0f)", writes, bareWrites))
	r.failures.Check(writes <= maxWritesFactor*bareWrites+0.5, "each of %d objects of kind %s needed %.1f writes", o.count, kind, writes)
	return nil
}

// timeFailure kills a broker that has a replica of every partition, and keeps its next pod from being scheduled.
func (r *run) timeFailure(ctx context.Context, o *objects) error {
	pod, err := o.Pod(ctx, devcluster.SamplePod(2))
	if err != nil {
		return err
	}
	if err := o.Cordon(ctx, true); err != nil {
		return err
	}
	before, err := o.requests(ctx)
	if err != nil {
		return err
	}
	outOfSync := goal{hwv1alpha1.KindPartition, hwv1alpha1.PartitionInSync, metav1.ConditionFalse, o.prefix, o.count * partitionsPerTopic}
	took, err := o.timeUntil(ctx, outOfSync, func() error {
		// The broker is frozen while its pod is deleted, so that it neither shuts down cleanly nor restarts.
		if err := errors.Join(o.Freeze(ctx, pod.Name), o.Client.Delete(ctx, pod)); err != nil {
			return err
		}
		_, err := localkube.Signal(o.Dir, pod.Name, localkube.Kill)
		return err
	})
	if err != nil {
		return err
	}
	after, err := o.requestsWhenIdle(ctx)
	if err != nil {
		return err
	}
	program.Logf("requests: %s", after.since(before))
	partitions, partitionsErr := o.timeBareStatuses(ctx, listOf(hwv1alpha1.KindPartition), o.prefix)
	topics, topicsErr := o.timeBareStatuses(ctx, listOf(hwv1alpha1.KindTopic), o.prefix)
	r.results.addTimes(showFailure, fmt.Sprint(outOfSync.count), took, partitions+topics)
	return errors.Join(partitionsErr, topicsErr)
}
