package status

import (
	"fmt"
	"strings"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/specs"
)

// staleDefaultsText names the nodes that started with older defaults although their pods match the spec. That happens
// if an earlier operator version created the pod, or if the kubelet mounted a stale ConfigMap.
func staleDefaultsText(in Input, nodes []hwv1alpha1.NodeStatus) string {
	wantedLag, _ := hwv1alpha1.Duration(specs.ReplicaLagTimeMax(in.RS)).Parse() // The schema admits only valid durations.
	var flush, lag []int32
	for _, node := range nodes {
		if !node.PodReady {
			continue // The reported values may be those of its previous pod.
		}
		if node.Flush != "" && (node.Flush == hwv1alpha1.FlushAlways) != (specs.Flush(in.RS) == hwv1alpha1.FlushAlways) {
			flush = append(flush, node.ID)
		}
		if node.ReplicaLagTimeMax != "" && node.ReplicaLagTimeMax != wantedLag.Truncate(time.Millisecond).String() {
			lag = append(lag, node.ID)
		}
	}
	var texts []string
	add := func(ids []int32, what string) {
		if len(ids) > 0 {
			texts = append(texts, fmt.Sprintf("nodes %s run %s", findings.ListIDs(ids), what))
		}
	}
	add(flush, "an older value of spec.defaults.flush")
	add(lag, "an older value of spec.defaults.replicaLagTimeMax")
	if len(texts) == 0 {
		return ""
	}
	return strings.Join(texts, "; ") + "; set spec.restartedAt to the current time to restart them"
}
