package nodeconfig

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// annotationConfigDigest identifies the files of the ConfigMap that a pod needs promptly. A change makes the kubelet
// update the pod's volumes immediately instead of within a minute or two.
const annotationConfigDigest = "replication.highwater.dev/config-digest"

// RefreshPods annotates the pods whose urgent files have changed. It reads the ConfigMap from the cache, because an
// update that has reached the operator's watch has most likely reached the kubelets' too.
func RefreshPods(ctx context.Context, api *kube.API, snap observed.Snapshot) error {
	var config corev1.ConfigMap
	key := client.ObjectKey{Namespace: snap.RS.Namespace, Name: specs.ConfigMapName(snap.RS)}
	if err := api.Client.Get(ctx, key, &config); err != nil || !specs.IsOwner(snap.RS, &config) {
		return client.IgnoreNotFound(err)
	}
	for _, node := range snap.Nodes {
		pod := snap.Pods[node.ID]
		if !observed.IsLive(pod) {
			continue
		}
		digest := urgentDigest(config.Data, node, pod)
		if pod.Annotations[annotationConfigDigest] == digest {
			continue
		}
		changed := pod.DeepCopy()
		metav1.SetMetaDataAnnotation(&changed.ObjectMeta, annotationConfigDigest, digest)
		// The patch needs no lock: it is harmless on the pod's replacement.
		if _, err := api.Attempt(findings.Annotate, pod, func() error { return api.Client.Patch(ctx, changed, client.MergeFrom(pod)) }); err != nil {
			return err
		}
	}
	return nil
}

// urgentDigest is empty if the pod reads nothing urgent. The throttle is urgent because the same edit of the spec can start
// a rebalance or a scale-down.
func urgentDigest(files map[string]string, node specs.Node, pod *corev1.Pod) string {
	var content string
	if slices.ContainsFunc(specs.ServedListeners(pod), specs.ServedListener.AcceptsServiceAccounts) {
		content = files[specs.ServiceAccountKeysFile]
	}
	if roster, present := files[access.RosterFile]; present && node.Role.HoldsData() {
		content += access.RosterFile + roster // An empty roster differs from none.
	}
	if node.Role.Votes() {
		content += files[nodeapi.GatedBrokersFile]
	}
	var settings struct {
		Reassignment nodeapi.ReassignmentSettings `json:"reassignment"`
	}
	if node.Role.HoldsData() && yaml.Unmarshal([]byte(files[nodeapi.SettingsFile]), &settings) == nil && settings.Reassignment.MaxBytesPerSecond > 0 {
		content += fmt.Sprint(settings.Reassignment.MaxBytesPerSecond)
	}
	if content == "" {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(content)))
}
