package listeners

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// EnsureSharedServices creates the headless and the bootstrap Service, and reverts edits to them.
func EnsureSharedServices(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	for _, wanted := range specs.SharedServices(snap.RS, servedPorts(snap)) {
		if err := ensureClusterIP(ctx, api, wanted); err != nil {
			return err
		}
	}
	return nil
}

func ensureClusterIP(ctx context.Context, api *kube.API, wanted *corev1.Service) error {
	_, err := kube.Ensure(ctx, api, wanted, &corev1.Service{}, func(existing *corev1.Service) bool {
		selector := kube.Change(&existing.Spec.Selector, wanted.Spec.Selector)
		publish := kube.Change(&existing.Spec.PublishNotReadyAddresses, wanted.Spec.PublishNotReadyAddresses)
		ports := changePorts(existing, wanted)
		return selector || publish || ports
	})
	return err
}

// changePorts compares only the fields that the operator sets. The API server assigns others, such as node ports.
func changePorts(existing, wanted *corev1.Service) bool {
	same := len(existing.Spec.Ports) == len(wanted.Spec.Ports)
	for i := 0; same && i < len(wanted.Spec.Ports); i++ {
		same = existing.Spec.Ports[i].Name == wanted.Spec.Ports[i].Name &&
			existing.Spec.Ports[i].Port == wanted.Spec.Ports[i].Port &&
			existing.Spec.Ports[i].TargetPort == wanted.Spec.Ports[i].TargetPort
	}
	if !same {
		existing.Spec.Ports = wanted.Spec.Ports
	}
	for i, port := range wanted.Spec.Ports {
		if own := &existing.Spec.Ports[i]; own.AppProtocol == nil && port.AppProtocol != nil { // An administrator's value stays.
			own.AppProtocol, same = port.AppProtocol, false
		}
	}
	return !same
}
