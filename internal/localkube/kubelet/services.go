package kubelet

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ServiceAddresses is PortAddress for each pod that a Service selects. It replaces cluster DNS and kube-proxy.
func (k *Kubelet) ServiceAddresses(ctx context.Context, namespace, name, port string) (addresses []string, err error) {
	var service corev1.Service
	if err := k.o.Uncached.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, &service); err != nil {
		return nil, err
	}
	var pods corev1.PodList
	if err := k.client.List(ctx, &pods, client.InNamespace(namespace), client.MatchingLabels(service.Spec.Selector)); err != nil {
		return nil, err
	}
	for i := range pods.Items {
		if address, found := k.PortAddress(namespace, pods.Items[i].Name, port); found {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}
