package operations

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	managedPartitions = 3
	allPartitions     = managedPartitions + workload.UnmanagedPartitions
	monitorPod        = "monitor"
)

type fixture struct {
	*fw.Cluster
	mode    hwv1alpha1.QuorumMode
	random  *rand.Rand
	monitor func(context.Context, workload.MonitorCommand) (workload.MonitorReport, error)
	// noBaseline is why the pods did not start on the released version, or "" if they did.
	noBaseline string
	// otherClass is the StorageClass to which the volumes change.
	otherClass string
	results    []string
}

func (f *fixture) start(ctx context.Context) {
	f.startWith(ctx, func(spec *hwv1alpha1.ReplicaSetSpec) {
		spec.Image = f.baselineImage(ctx)
		if f.mode == hwv1alpha1.QuorumDedicated && fw.Flags.OwnsMachine() {
			// A Node has a voter and a broker. With node-local volumes, the first to be evicted could not start elsewhere, and
			// the budget would protect the second until the Node is uncordoned. Combined mode covers node-local volumes.
			spec.Storage.StorageClassName = new("shared")
		}
	})
}

func (f *fixture) startWith(ctx context.Context, customize func(*hwv1alpha1.ReplicaSetSpec)) {
	f.RequireOwnInstallation()
	f.random = rand.New(rand.NewPCG(fw.Flags.Seed, uint64(len(f.mode))))
	rs := &hwv1alpha1.ReplicaSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.Namespace, Name: fw.ReplicaSetName},
		Spec: hwv1alpha1.ReplicaSetSpec{
			ClientAccess: hwv1alpha1.ClientAccessOpen,
			Replicas:     3,
			Quorum:       hwv1alpha1.QuorumSpec{Voters: 3, Mode: f.mode},
			Storage:      hwv1alpha1.StorageSpec{Size: resource.MustParse("1Gi")},
			Rebalance:    &hwv1alpha1.RebalanceSpec{AfterScaleUp: true},
		},
	}
	customize(&rs.Spec)
	Expect(f.Client.Create(ctx, rs)).To(Succeed())
	for index := range int32(managedPartitions) {
		Expect(f.Client.Create(ctx, &hwv1alpha1.Partition{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.Namespace, Name: fmt.Sprintf("%s-%d", fw.Topic, index)},
			Spec: hwv1alpha1.PartitionSpec{
				ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: rs.Name}, Topic: fw.Topic, Index: index,
				ReplicationFactor: new(int32(workload.ReplicationFactor)), MinInSyncReplicas: new(int32(workload.MinISR)),
			},
		})).To(Succeed())
	}
	f.awaitSettled(ctx)
	if f.Local != nil {
		f.startLocalMonitor(ctx)
	} else {
		f.startMonitorPod(ctx, rs)
	}
	f.awaitAcks(ctx)
}

func voterIDs(rs *hwv1alpha1.ReplicaSet) (ids []int32) {
	for _, node := range specs.Nodes(omission.InForce(rs)) {
		if node.Role.Votes() {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

func (f *fixture) startLocalMonitor(ctx context.Context) {
	m := fw.Must(workload.StartMonitor(ctx, workload.MonitorConfig{
		Bootstrap: fw.BootstrapService, Dial: f.Local.Dial, Seeds: f.Local.Seeds,
		Voters: f.Local.Viewer(ctx).Observer(),
	}))
	DeferCleanup(m.Stop)
	f.monitor = m.Do
}

func (f *fixture) startMonitorPod(ctx context.Context, rs *hwv1alpha1.ReplicaSet) {
	var voters []string
	for _, id := range voterIDs(rs) {
		voters = append(voters, fmt.Sprintf("%s:%d", specs.Host(rs, id), specs.PortController))
	}
	bootstrap := specs.BootstrapAddress(rs)
	for _, l := range omission.InForce(rs).EffectiveListeners() {
		if l.BootstrapAlias != "" {
			bootstrap = fmt.Sprintf("%s:%d", l.BootstrapAlias, l.Port)
		}
	}
	f.StartClientPod(ctx, fw.ClientPod{
		Name: monitorPod, Secret: specs.ViewerSecretName(rs),
		Args: []string{"monitor", "--brokers", bootstrap, "--voters", strings.Join(voters, ","), "--namespace", rs.Namespace, "--replicaset", rs.Name},
	})
	f.monitor = func(ctx context.Context, command workload.MonitorCommand) (report workload.MonitorReport, err error) {
		out, err := f.Exec(ctx, monitorPod, "query", string(command))
		if err != nil {
			return report, err
		}
		return report, json.Unmarshal([]byte(out), &report)
	}
}

// report runs a command of the monitor, which must not have seen a failed or lost record.
func (f *fixture) report(ctx context.Context, command workload.MonitorCommand) (report workload.MonitorReport) {
	GinkgoHelper()
	Eventually(ctx, func() (err error) {
		report, err = f.monitor(ctx, command)
		return err
	}).Should(Succeed())
	Expect(report.Failures).To(BeEmpty())
	return report
}

// awaitAcks waits until every partition has acknowledged more records.
func (f *fixture) awaitAcks(ctx context.Context) {
	GinkgoHelper()
	before := f.report(ctx, workload.Status).Acked
	Expect(before).To(HaveLen(allPartitions))
	Eventually(ctx, func(g Gomega) {
		for name, acked := range f.report(ctx, workload.Status).Acked {
			g.Expect(acked).To(BeNumerically(">=", before[name]+10), "acknowledged records of %s", name)
		}
	}).Should(Succeed())
}

// patch merges JSON into the ReplicaSet's spec.
func (f *fixture) patch(ctx context.Context, spec string, args ...any) {
	GinkgoHelper()
	spec = fmt.Sprintf(spec, args...)
	By("patching the spec with " + spec)
	Expect(f.Client.Patch(ctx, f.ReplicaSet(ctx), client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`}`)))).To(Succeed())
}

func (f *fixture) awaitSettled(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		g.Expect(f.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing).WithReason(hwv1alpha1.ReasonSettled))
		f.Healthy(g, ctx)
	}).Within(f.timeout()).Should(Succeed())
}

// timeout limits an operation. On real clusters, each restart takes more than the 30 s of minReadySeconds.
func (f *fixture) timeout() time.Duration {
	if f.Local != nil {
		return fw.Seconds(120)
	}
	return fw.Seconds(480)
}
