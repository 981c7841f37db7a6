package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

const metadataOnly = "application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"

// barePatches undoes the mass change in every status while the operator is stopped. The client does as little as it can:
// it prepares minimal merge patches in advance, watches nothing, requests only metadata in responses and does not decode
// them. It has the operator's credentials and field manager.
func (b *bench) barePatches(ctx context.Context, earlier map[string]seen[hwv1alpha1.Partition]) error {
	patches := map[string][]byte{}
	for name, p := range b.statuses.partitionsOf(large) {
		reverted := *p.object
		reverted.Status = earlier[name].object.Status
		var err error
		if patches[name], err = client.MergeFrom(p.object).Data(&reverted); err != nil {
			return err
		}
	}
	api, err := b.operatorClient(ctx)
	if err != nil {
		return err
	}
	server, began := b.meter("kube-apiserver"), time.Now()
	err = concurrently(ctx, slices.Collect(maps.Keys(patches)), func(ctx context.Context, name string) error {
		return api.Patch(types.MergePatchType).Namespace(large).Resource("partitions").Name(name).SubResource("status").
			Param("fieldManager", report.FieldOwner).Param("fieldValidation", "Ignore").SetHeader("Accept", metadataOnly).Body(patches[name]).Do(ctx).Error()
	})
	if err != nil {
		return err
	}
	err = await(ctx, "the patches", func() bool {
		return b.statuses.count(large, func(p seen[hwv1alpha1.Partition]) bool { return p.at.After(began) }) == len(patches)
	})
	var cpuErr error
	b.results.bareServerCPU, cpuErr = server.seconds()
	b.results.bare = b.lastWrite().Sub(began).Seconds()
	b.logf("bare client: %d patches in %.1f s", len(patches), b.results.bare)
	return errors.Join(err, cpuErr)
}

func (b *bench) operatorClient(ctx context.Context) (*rest.RESTClient, error) {
	file := b.Kubeconfig() + ".bare"
	if err := b.ServiceAccountKubeconfig(ctx, b.operatorSpec.Namespace, b.operatorSpec.ServiceAccount, file); err != nil {
		return nil, err
	}
	config, err := clientcmd.BuildConfigFromFlags("", file)
	if err != nil {
		return nil, err
	}
	config.QPS, config.APIPath, config.GroupVersion = -1, "/apis", &hwv1alpha1.GroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(b.client.Scheme()).WithoutConversion()
	return rest.RESTClientFor(config)
}
