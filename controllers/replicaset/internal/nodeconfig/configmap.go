package nodeconfig

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/clusterconfig"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tokenkeys"
)

// Result describes the nodes' ConfigMap.
type Result struct {
	// Exists means that a pod can start. No pod may be created otherwise.
	Exists bool
	// Current means that a node that starts now reads the configuration of this spec. No pod may be restarted otherwise.
	Current bool
}

// Ensure creates or updates the ConfigMap. It leaves it unchanged while the voters' identities are incomplete. If keys
// is nil, the brokers keep the ServiceAccount keys that they have.
//
// While spec.config is invalid, the nodes keep their settings, and a cluster without any does not start: it would apply the
// default retention.
func Ensure(ctx context.Context, api *kube.API, keys *tokenkeys.Source, snap observed.Snapshot) (Result, error) {
	current, err := ownConfigMap(ctx, api, snap.RS)
	voters, complete := volumes.VoterIdentities(snap.Nodes, snap.Claims)
	valid := clusterconfig.Valid(snap.RS)
	if !complete || err != nil || !valid && current == nil && len(snap.Pods) == 0 {
		return Result{Exists: current != nil}, err
	}
	wanted, err := specs.ConfigMap(snap.RS, snap.ClusterID, voters)
	if err != nil {
		return Result{}, err
	}
	addGatedBrokers(wanted, snap)
	addKeys := serviceAccountKeys(ctx, api.Notes, keys, snap)
	addKeys(wanted, &corev1.ConfigMap{})
	addRoster := userRoster(ctx, api, snap)
	addRoster(wanted, &corev1.ConfigMap{})
	exists, err := kube.Ensure(ctx, api, wanted, &corev1.ConfigMap{}, func(existing *corev1.ConfigMap) bool {
		addKeys(wanted, existing)
		addRoster(wanted, existing)
		if !valid {
			specs.KeepSettings(wanted, existing)
		}
		return kube.Change(&existing.Data, wanted.Data)
	})
	_, rejected := api.Rejected(findings.Update, wanted)
	return Result{Exists: exists, Current: exists && !rejected && valid}, err
}

// ownConfigMap returns the nodes' ConfigMap, or nil if there is none.
func ownConfigMap(ctx context.Context, api *kube.API, rs *resolved.ReplicaSet) (*corev1.ConfigMap, error) {
	key := client.ObjectKey{Namespace: rs.Namespace, Name: specs.ConfigMapName(rs)}
	var existing corev1.ConfigMap
	if err := api.Client.Get(ctx, key, &existing); err != nil || !specs.IsOwner(rs, &existing) {
		return nil, client.IgnoreNotFound(err)
	}
	return &existing, nil
}
