package operations

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// zones returns the zone of every Kubernetes Node, by name.
func (f *fixture) zones(ctx context.Context) map[string]string {
	var nodes corev1.NodeList
	Expect(f.Client.List(ctx, &nodes)).To(Succeed())
	zones := map[string]string{}
	for _, node := range nodes.Items {
		zones[node.Name] = node.Labels[corev1.LabelTopologyZone]
	}
	return zones
}

func (f *fixture) expectVotersSpread(ctx context.Context) {
	zones, pods, voters := f.zones(ctx), f.NodePods(ctx), voterIDs(f.ReplicaSet(ctx))
	if all := sets.New(slices.Collect(maps.Values(zones))...).Delete(""); len(all) < len(voters) {
		fw.NotRun("spreading %d voters needs as many zones, and the cluster has %d", len(voters), len(all))
	}
	used := sets.New[string]()
	for _, id := range voters {
		used.Insert(zones[pods[id].Spec.NodeName])
	}
	Expect(used).To(HaveLen(len(voters)), "zones of the voters")
}

func (f *fixture) enableRacks(ctx context.Context) {
	report := f.roll(ctx, "enable racks", fmt.Sprintf(`{"rack":{"topologyKey":%q},"rebalance":{"requestedAt":%q}}`, corev1.LabelTopologyZone, now()))
	zones, pods := f.zones(ctx), f.NodePods(ctx)
	for id, rack := range report.Racks {
		Expect(rack).To(And(Not(BeEmpty()), Equal(zones[pods[id].Spec.NodeName])), "rack of broker %d", id)
	}
	racks := sets.New(slices.Collect(maps.Values(report.Racks))...)
	for _, p := range report.Partitions {
		used := sets.New[string]()
		for _, id := range p.Replicas {
			used.Insert(report.Racks[int32(id)])
		}
		Expect(used).To(Equal(racks), "racks of %s", p.Name())
	}
}

// restartByRack restarts twice. An operator that is killed between the pods of a rack finishes the rest in a later
// step, so only the undisturbed restart must stop brokers together.
func (f *fixture) restartByRack(ctx context.Context) {
	racks, nodes := f.report(ctx, workload.Status).Racks, slices.Collect(maps.Keys(f.NodePods(ctx)))
	restart := func(op operation) *history {
		h, report := f.perform(ctx, op, func() {
			f.patch(ctx, `{"updateStrategy":{"type":"Rack"},"restartedAt":%q}`, now())
		})
		Expect(h.stopped()).To(ConsistOf(nodes))
		for _, s := range h.stops {
			for _, other := range s.alongside {
				Expect(racks[other]).To(And(Not(BeEmpty()), Equal(racks[s.node])), "nodes %d and %d were down together", other, s.node)
			}
		}
		expectPreferredLeaders(report)
		return h
	}
	restart(operation{name: "restart by rack", changes: 4 * len(nodes)})
	h := restart(operation{name: "restart by rack without operator kills"})
	Expect(h.mostDown()).To(BeNumerically(">", 1), "brokers restarted together; racks are %v", racks)
}

func now() string { return time.Now().UTC().Format(time.RFC3339) }

// drainNodes evicts everything but the monitor, including the operator and DNS on real kubelets.
func (f *fixture) drainNodes(ctx context.Context) {
	if !f.Dedicated() {
		fw.NotRun("draining every Node needs a cluster that exists only for the suite")
	}
	nodes := slices.Collect(maps.Keys(f.NodePods(ctx)))
	h, _ := f.perform(ctx, operation{name: "drain of every Node", changes: changesPerRestart * len(nodes)}, func() {
		for _, host := range slices.Sorted(maps.Keys(f.zones(ctx))) {
			f.drain(ctx, host)
		}
	})
	Expect(h.stopped()).To(ContainElements(nodes))
	Expect(h.mostDown()).To(Equal(1))
}

// drain does not wait for the evicted pods to return. The budget must delay the next drain until they have.
func (f *fixture) drain(ctx context.Context, host string) {
	By("draining " + host)
	defer func() { fw.Must(f.Kubectl(context.WithoutCancel(ctx), "uncordon", host)) }()
	fw.Must(f.Kubectl(ctx, "drain", host, "--pod-selector=!"+fw.ClientLabel, "--timeout="+f.timeout().String()))
	Expect(f.ListPods(ctx, client.InNamespace(f.Namespace), client.HasLabels{specs.LabelNodeID}, client.MatchingFields{"spec.nodeName": host})).To(BeEmpty())
}
