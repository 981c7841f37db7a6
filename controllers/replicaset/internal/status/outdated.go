//go:build ignore

package replicaset

import (
	"fmt"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// setRunningDefaults copies the startup settings that a broker reported. Until it responds, the previous values stay.
func setRunningDefaults(next *hwv1alpha1.NodeStatus, f facts, before hwv1alpha1.NodeStatus) {
	reported, responded := f.running[ident.NodeID(next.ID)]
	if !responded {
		next.Flush, next.ReplicaLagTimeMax = before.Flush, before.ReplicaLagTimeMax
		return
	}
	// The schema would reject the whole status for a policy that only a newer node knows.
	if flush := hwv1alpha1.FlushPolicy(reported.Flush); flush == hwv1alpha1.FlushAlways || flush == hwv1alpha1.FlushPageCache {
		next.Flush = flush
	}
	if reported.ReplicaLagTimeMaxMillis > 0 {
		next.ReplicaLagTimeMax = (time.Duration(reported.ReplicaLagTimeMaxMillis) * time.Millisecond).String()
	}
}

// staleDefaultsText names the nodes that started with older defaults although their pods match the spec. That happens
// if an earlier operator version created the pod, or if the kubelet mounted a stale ConfigMap.
func staleDefaultsText(f facts, nodes []hwv1alpha1.NodeStatus) string {
	wantedLag, _ := hwv1alpha1.Duration(specs.ReplicaLagTimeMax(f.rs)).Parse() // The schema admits only valid durations.
	var flush, lag []int32
	for _, node := range nodes {
		if !node.PodReady {
			continue // The reported values may be those of its previous pod.
		}
		if node.Flush != "" && node.Flush != specs.Flush(f.rs) {
			flush = append(flush, node.ID)
		}
		if node.ReplicaLagTimeMax != "" && node.ReplicaLagTimeMax != wantedLag.Truncate(time.Millisecond).String() {
			lag = append(lag, node.ID)
		}
	}
	var texts []string
	add := func(ids []int32, what string) {
		if len(ids) > 0 {
			texts = append(texts, fmt.Sprintf("nodes %s run %s", listIDs(ids), what))
		}
	}
	add(flush, "an older value of spec.defaults.flush")
	add(lag, "an older value of spec.defaults.replicaLagTimeMax")
	if len(texts) == 0 {
		return ""
	}
	return strings.Join(texts, "; ") + "; set spec.restartedAt to the current time to restart them"
}
