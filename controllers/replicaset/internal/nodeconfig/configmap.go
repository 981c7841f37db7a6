package nodeconfig

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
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
func Ensure(ctx context.Context, api *kube.API, keys *tokenkeys.Source, snap observed.Snapshot) (Result, error) {
	voters, complete := volumes.VoterIdentities(snap.Nodes, snap.Claims)
	if !complete {
		exists, err := hasConfigMap(ctx, api, snap.RS)
		return Result{Exists: exists}, err
	}
	wanted, err := specs.ConfigMap(applicableSpec(snap), snap.ClusterID, voters)
	if err != nil {
		return Result{}, err
	}
	addGatedBrokers(wanted, snap)
	addKeys := serviceAccountKeys(ctx, api.Notes, keys, snap)
	addKeys(wanted, &corev1.ConfigMap{})
	exists, err := kube.Ensure(ctx, api, wanted, &corev1.ConfigMap{}, func(existing *corev1.ConfigMap) bool {
		addKeys(wanted, existing)
		return kube.Change(&existing.Data, wanted.Data)
	})
	_, rejected := api.Rejected(findings.Update, wanted)
	return Result{Exists: exists, Current: exists && !rejected}, err
}

// applicableSpec returns the ReplicaSet without spec.transactions while nodes of an earlier release may have to start,
// because they reject those settings. A cluster that has not started yet will be created with transactions.
func applicableSpec(snap observed.Snapshot) *hwv1alpha1.ReplicaSet {
	started := snap.Transactions() != nil
	for _, claim := range snap.Claims {
		started = started || claim.Formatted
	}
	if !started || snap.TransactionVersion() > 0 {
		return snap.RS
	}
	rs := *snap.RS
	rs.Spec.Transactions = nil
	return &rs
}

// hasConfigMap reports whether the nodes' ConfigMap exists, whatever its content.
func hasConfigMap(ctx context.Context, api *kube.API, rs *hwv1alpha1.ReplicaSet) (bool, error) {
	key := client.ObjectKey{Namespace: rs.Namespace, Name: specs.ConfigMapName(rs)}
	var existing corev1.ConfigMap
	if err := api.Client.Get(ctx, key, &existing); err != nil {
		return false, client.IgnoreNotFound(err)
	}
	return specs.IsOwner(rs, &existing), nil
}
