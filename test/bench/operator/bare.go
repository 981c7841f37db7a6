package operator

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

const (
	metadataOnly = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
	// copies is the namespace of the Partitions that the bare client patches while the operator exists.
	copies    = "copies"
	copyCount = 500
)

// statusPatch is a minimal merge patch of one Partition's status.
type statusPatch struct {
	name types.NamespacedName
	body []byte
}

// bareClient does as little as it can: it sends prepared patches, watches nothing, requests only metadata in responses and
// does not decode them. It has the operator's credentials and field manager.
type bareClient struct{ api *rest.RESTClient }

func (b *bench) newBareClient(ctx context.Context) (bareClient, error) {
	file := b.Kubeconfig() + ".bare"
	if err := b.ServiceAccountKubeconfig(ctx, b.operatorSpec.Namespace, b.operatorSpec.ServiceAccount, file); err != nil {
		return bareClient{}, err
	}
	config, err := clientcmd.BuildConfigFromFlags("", file)
	if err != nil {
		return bareClient{}, err
	}
	config.QPS, config.APIPath, config.GroupVersion = -1, "/apis", &hwv1alpha1.GroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(b.client.Scheme()).WithoutConversion()
	api, err := rest.RESTClientFor(config)
	return bareClient{api}, err
}

func (c bareClient) send(ctx context.Context, patches []statusPatch) error {
	return concurrently(ctx, patches, func(ctx context.Context, p statusPatch) error {
		return c.api.Patch(types.MergePatchType).Namespace(p.name.Namespace).Resource("partitions").Name(p.name.Name).SubResource("status").
			Param("fieldManager", report.FieldOwner).Param("fieldValidation", "Ignore").SetHeader("Accept", metadataOnly).Body(p.body).Do(ctx).Error()
	})
}

// patches returns what changes the statuses of the named Partitions in a namespace from one snapshot to another.
func patches(namespace string, names []string, from, to snapshot) (all []statusPatch, _ error) {
	for _, name := range names {
		body, err := client.MergeFrom(&hwv1alpha1.Partition{Status: from[name].object.Status}).Data(&hwv1alpha1.Partition{Status: to[name].object.Status})
		if err != nil {
			return nil, err
		}
		all = append(all, statusPatch{types.NamespacedName{Namespace: namespace, Name: name}, body})
	}
	return all, nil
}

// revertStatuses undoes a mass change in every status. The operator must not be running.
func (b *bench) revertStatuses(ctx context.Context, healthy, degraded snapshot) error {
	undo, err := patches(large, slices.Collect(maps.Keys(healthy)), degraded, healthy)
	if err != nil {
		return err
	}
	return b.bare.send(ctx, undo)
}

// copyPartitions copies an even sample of the Partitions. It returns patches that make a mass change in the copies and undo
// it, so that they can be repeated in a cycle.
func (b *bench) copyPartitions(ctx context.Context, healthy, degraded snapshot) ([]statusPatch, error) {
	var sample []string
	for names := range slices.Chunk(slices.Sorted(maps.Keys(healthy)), len(healthy)/copyCount) {
		sample = append(sample, names[0])
	}
	owner := topics(topicSize)[0] // The garbage collector would delete a copy whose owner is missing.
	owner.SetNamespace(copies)
	for _, object := range []client.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: copies}}, owner} {
		if err := b.create(ctx, object); err != nil {
			return nil, err
		}
	}
	err := concurrently(ctx, sample, func(ctx context.Context, name string) error { return b.copyPartition(ctx, healthy[name].object, owner) })
	if err != nil {
		return nil, err
	}
	change, err := patches(copies, sample, healthy, degraded)
	if err != nil {
		return nil, err
	}
	undo, err := patches(copies, sample, degraded, healthy)
	return append(change, undo...), err
}

// copyPartition preserves managedFields, because their size determines much of the cost of a write.
func (b *bench) copyPartition(ctx context.Context, original *hwv1alpha1.Partition, owner client.Object) error {
	var p hwv1alpha1.Partition
	if err := b.client.Get(ctx, client.ObjectKeyFromObject(original), &p); err != nil {
		return err
	}
	p.Namespace, p.UID, p.ResourceVersion = copies, "", ""
	p.ManagedFields = slices.DeleteFunc(p.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool { return entry.Subresource != "" })
	p.Status = hwv1alpha1.PartitionStatus{}
	for i := range p.OwnerReferences {
		p.OwnerReferences[i].Name, p.OwnerReferences[i].UID = owner.GetName(), owner.GetUID()
	}
	if err := b.client.Create(ctx, &p); err != nil {
		return err
	}
	return report.NewStatuses(hwv1alpha1.KindPartition, b.client).Apply(ctx, &p, &original.Status)
}
