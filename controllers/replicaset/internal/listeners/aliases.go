package listeners

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// aliasPoll bounds the time for which new clients find no Service at a cutover. The cache does not have the other Service,
// so its deletion causes no event.
const aliasPoll = 2 * time.Second

// reconcileAliases maintains the Services of bootstrapAlias. existing has the cached Services with the ReplicaSet's label.
func reconcileAliases(ctx context.Context, api *kube.API, snap observed.Snapshot, existing []corev1.Service) error {
	for _, l := range snap.RS.EffectiveListeners() {
		// The bootstrap Service has the ports of all listeners anyway.
		if specs.IsReservedServiceName(snap.RS, l.BootstrapAlias) && l.BootstrapAlias != specs.BootstrapServiceName(snap.RS) {
			api.Notes.Skip("listener %s: the operator needs the name %s for another Service: change bootstrapAlias", l.Name, l.BootstrapAlias)
		}
	}
	wanted := specs.AliasServices(snap.RS)
	for _, service := range wanted {
		i := slices.IndexFunc(existing, func(s corev1.Service) bool { return s.Name == service.Name })
		if i >= 0 {
			keepServedPorts(snap, service, &existing[i])
		}
		if err := ensureAlias(ctx, api, service, i >= 0); err != nil {
			return err
		}
	}
	for i := range existing {
		service := &existing[i]
		if metav1.HasLabel(service.ObjectMeta, specs.LabelBootstrapAlias) && specs.IsOwner(snap.RS, service) &&
			!slices.ContainsFunc(wanted, func(s *corev1.Service) bool { return s.Name == service.Name }) {
			if err := api.DeleteChild(ctx, service); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepServedPorts keeps the ports of removed or renumbered listeners until no pod serves them, as the bootstrap Service
// does. The restarts may be waiting for a maintenance window.
func keepServedPorts(snap observed.Snapshot, wanted, existing *corev1.Service) {
	served := servedPorts(snap)
	for _, port := range existing.Spec.Ports {
		specified := slices.ContainsFunc(snap.RS.EffectiveListeners(), func(l hwv1alpha1.Listener) bool { return l.Port == port.Port })
		if !specified && slices.Contains(served, port.Port) {
			wanted.Spec.Ports = append(wanted.Spec.Ports, port)
		}
	}
}

// ensureAlias waits while another Service has the name. That is the normal state before a migration's cutover, so unlike
// any other taken name it does not keep the ReplicaSet from being ready.
func ensureAlias(ctx context.Context, api *kube.API, wanted *corev1.Service, known bool) error {
	if !known {
		other := &corev1.Service{}
		err := api.Live.Get(ctx, client.ObjectKeyFromObject(wanted), other)
		if client.IgnoreNotFound(err) != nil {
			return kube.Describe(err, "read", wanted)
		}
		if err == nil && !specs.IsOwner(api.Owner, other) {
			api.Notes.Skip("Service %s, which is a listener's bootstrapAlias, belongs to something else: delete it to move its clients to this ReplicaSet", wanted.Name)
			api.Notes.RecheckAfter(aliasPoll)
			return nil
		}
	}
	return ensureClusterIP(ctx, api, wanted)
}
