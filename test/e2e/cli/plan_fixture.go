package cli

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/plan"
	"github.com/highwater-io/highwater/internal/cli/session"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// planFixture compares plans with what then happens.
type planFixture struct {
	*fw.Cluster
	plugin *plugin
}

func newPlanFixture() *planFixture {
	c := fw.NewCluster(fw.Setup{Audit: true})
	return &planFixture{c, newPlugin(c)}
}

// planManifest returns a YAML document. spec is the inside of a flow mapping.
func planManifest(kind, name, spec string) string {
	if kind != hwv1alpha1.KindReplicaSet {
		spec = "replicaSetRef: {name: logs}, " + spec
	}
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", hwv1alpha1.GroupVersion, kind, name, spec)
}

// planReplicaSet runs one reassignment at a time, because the order in which concurrent ones finish affects later ones.
func planReplicaSet(replicas int, more ...string) string {
	spec := fmt.Sprintf("replicas: %d, clientAccess: Open, quorum: {voters: 3}, storage: {size: 1Gi}, reassignment: {maxConcurrent: 1}, "+
		"rack: {topologyKey: topology.kubernetes.io/zone}, defaults: {minInSyncReplicas: 2, replicaLagTimeMax: 4s}", replicas)
	return planManifest(hwv1alpha1.KindReplicaSet, fw.ReplicaSetName, strings.Join(append([]string{spec}, more...), ", "))
}

func (f *planFixture) kafka(options ...kgo.Opt) *kgo.Client {
	base := []kgo.Opt{kgo.SeedBrokers(fw.BootstrapService), kgo.Dialer(f.Local.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner())}
	return fw.Must(kgo.NewClient(append(base, options...)...))
}

// fill writes a different amount of incompressible data to each partition of a topic.
func (f *planFixture) fill(ctx context.Context, topic string, partitions int32) {
	producer := f.kafka()
	defer producer.Close()
	for index := range partitions {
		value := make([]byte, (index+1)*20_000)
		fw.Must(rand.Read(value))
		Expect(producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: index, Value: value}).FirstErr()).To(Succeed())
	}
}

// lag cuts a broker's replication and writes to the topics, because the follower of an idle partition stays in sync.
func (f *planFixture) lag(ctx context.Context, broker int32, topics ...string) {
	f.Local.CutReplication(ctx, broker, "*")
	producer := f.kafka(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	defer producer.Close()
	for _, topic := range topics {
		Expect(producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("ahead")}).FirstErr()).To(Succeed())
		Eventually(ctx, f.Partition).WithArguments(topic).Within(fw.Seconds(60)).Should(fw.HaveFalse(hwv1alpha1.PartitionInSync))
	}
}

// planState is what a plan makes statements about.
type planState struct {
	pods        map[string]types.UID
	assignments map[cluster.PartitionRef][]int32
	// stops has the operator's announcements of restarts, oldest first.
	stops []string
}

var stoppedPod = regexp.MustCompile(`^deleting pod (\S+):`)

func (f *planFixture) state(ctx context.Context) planState {
	s := planState{pods: map[string]types.UID{}, assignments: map[cluster.PartitionRef][]int32{}}
	for _, pod := range f.ListPods(ctx, client.InNamespace(f.Namespace)) {
		s.pods[pod.Name] = pod.UID
	}
	for _, p := range f.partitions(ctx) {
		s.assignments[cluster.PartitionRef{Topic: p.EffectiveTopic(), Index: p.Spec.Index}] = p.Status.Assignment
	}
	for _, event := range f.Events(ctx, hwv1alpha1.EventNodeStopping) {
		s.stops = append(s.stops, stoppedPod.FindStringSubmatch(event.Note)[1])
	}
	return s
}

func (f *planFixture) partitions(ctx context.Context) []hwv1alpha1.Partition {
	var list hwv1alpha1.PartitionList
	Expect(f.Client.List(ctx, &list, client.InNamespace(f.Namespace))).To(Succeed())
	return list.Items
}

// settled succeeds once the operator has nothing left to do.
func (f *planFixture) settled(g Gomega, ctx context.Context) { //nolint:revive // Gomega requires this parameter order
	g.Expect(f.ReplicaSet(ctx)).To(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing))
	var topics hwv1alpha1.TopicList
	g.Expect(f.Client.List(ctx, &topics, client.InNamespace(f.Namespace))).To(Succeed())
	partitions := f.partitions(ctx)
	for _, t := range topics.Items {
		g.Expect(&t).To(fw.HaveTrue(hwv1alpha1.PartitionReady))
		children := slices.DeleteFunc(slices.Clone(partitions), func(p hwv1alpha1.Partition) bool {
			return p.EffectiveTopic() != t.Name || len(p.Status.Assignment) != int(*t.Spec.ReplicationFactor)
		})
		g.Expect(children).To(HaveLen(int(t.Spec.Partitions)))
	}
	admin := kadm.NewClient(f.kafka())
	defer admin.Close()
	committed, err := admin.ListTopics(ctx)
	g.Expect(err).NotTo(HaveOccurred())
	for _, p := range partitions {
		g.Expect(&p).To(fw.HaveFalse(hwv1alpha1.PartitionReassigning))
		g.Expect(p.Status.Assignment).To(Equal(committed[p.EffectiveTopic()].Partitions[p.Spec.Index].Replicas))
	}
	f.Healthy(g, ctx)
}

func (f *planFixture) awaitSettled(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, f.settled).Within(fw.Seconds(300)).Should(Succeed())
}

// preview runs a command that prints a plan, logs its text, and returns its JSON.
func (f *planFixture) preview(ctx context.Context, input string, args ...string) *forecast.Plan {
	GinkgoHelper()
	writes := f.pluginWrites()
	fw.Logf("%s", f.plugin.runWithInput(ctx, input, args...))
	r := f.plugin.runWithInput(ctx, input, append(args, "-o", "json")...)
	report := decode[plan.ChangeReport](r)
	Expect(report.Plans).To(HaveLen(1), r.String())
	Expect(r.Code).To(Equal(map[bool]int{false: session.ExitOK, true: session.ExitProblem}[len(report.Plans[0].Blockers) > 0]), r.String())
	Expect(f.pluginWrites()).To(Equal(writes), "a plan should write nothing")
	return report.Plans[0]
}

// pluginWrites returns the plugin's requests in the audit log that are neither reads nor dry runs.
func (f *planFixture) pluginWrites() (requests []string) {
	for line := range strings.Lines(string(fw.Must(os.ReadFile(f.Local.AuditLog)))) {
		var event struct{ Verb, RequestURI, UserAgent string }
		if !strings.Contains(line, "kubectl-highwater") || json.Unmarshal([]byte(line), &event) != nil {
			continue // The last line may be incomplete.
		}
		if strings.HasPrefix(event.UserAgent, "kubectl-highwater") && event.Verb != "get" && event.Verb != "list" && !strings.Contains(event.RequestURI, "dryRun=All") {
			requests = append(requests, event.Verb+" "+event.RequestURI)
		}
	}
	return requests
}

func (f *planFixture) apply(ctx context.Context, manifests string) {
	GinkgoHelper()
	fw.Must(f.KubectlWithInput(ctx, manifests, "-n", f.Namespace, "apply", "-f", "-"))
}

// planAndApply checks that applying the manifests has the planned effect, and returns the plan.
func (f *planFixture) planAndApply(ctx context.Context, manifests string) *forecast.Plan {
	GinkgoHelper()
	before, planned := f.state(ctx), f.preview(ctx, manifests, "plan", "-f", "-")
	Expect(planned.Blockers).To(BeEmpty())
	f.apply(ctx, manifests)
	f.awaitSettled(ctx)
	f.expectCarriedOut(ctx, before, planned)
	return planned
}

// expectCarriedOut compares a plan with the pods, events, assignments and replica sizes since the state before.
func (f *planFixture) expectCarriedOut(ctx context.Context, before planState, planned *forecast.Plan) {
	GinkgoHelper()
	after := f.state(ctx)
	Expect(strings.Join(after.stops[len(before.stops):], " ")).To(Equal(strings.Join(planned.Targets(forecast.RestartPod), " ")), "order of restarts")
	pods := map[forecast.Action][]string{}
	for name, uid := range after.pods {
		if previous, existed := before.pods[name]; !existed {
			pods[forecast.AddPod] = append(pods[forecast.AddPod], name)
		} else if previous != uid {
			pods[forecast.RestartPod] = append(pods[forecast.RestartPod], name)
		}
	}
	pods[forecast.RemovePod] = slices.DeleteFunc(slices.Collect(maps.Keys(before.pods)), func(name string) bool { return after.pods[name] != "" })
	for _, action := range []forecast.Action{forecast.RestartPod, forecast.AddPod, forecast.RemovePod} {
		Expect(pods[action]).To(ConsistOf(planned.Targets(action)), "%s", action)
	}

	var moved, foreseen []string
	for ref, from := range before.assignments {
		if to := after.assignments[ref]; !slices.Equal(from, to) {
			moved = append(moved, fmt.Sprint(ref, from, to))
		}
	}
	for _, m := range planned.Moves {
		foreseen = append(foreseen, fmt.Sprint(cluster.PartitionRef{Topic: m.Topic, Index: m.Partition}, m.From, m.To))
	}
	Expect(moved).To(ConsistOf(foreseen), "moves")
	if len(planned.Moves) > 0 {
		f.expectCopiedBytes(ctx, planned.Moves)
	}
}

func (f *planFixture) expectCopiedBytes(ctx context.Context, moves []forecast.Move) {
	GinkgoHelper()
	admin := kadm.NewClient(f.kafka())
	defer admin.Close()
	dirs := fw.Must(admin.DescribeAllLogDirs(ctx, nil))
	for _, m := range moves {
		var copied int64
		for _, broker := range fw.Without(m.To, m.From...) {
			replica, _ := dirs[broker].LookupPartition(m.Topic, m.Partition)
			copied += replica.Size
		}
		Expect(m.Bytes).To(HaveValue(Equal(copied)), "bytes of %s-%d", m.Topic, m.Partition)
	}
}

// awaitBlocked waits until the operator reports the plan's only blocker, word for word.
func (f *planFixture) awaitBlocked(ctx context.Context, planned *forecast.Plan) {
	GinkgoHelper()
	Expect(planned.Blockers).To(HaveLen(1))
	blocker := planned.Blockers[0]
	resource := strings.Replace(blocker.Object, hwv1alpha1.KindReplicaSet+"/", "hwrs/", 1)
	Eventually(ctx, func() (string, error) {
		return f.Kubectl(ctx, "-n", f.Namespace, "get", resource, "-o", `jsonpath={range .status.conditions[*]}<{.reason}: {.message}>{end}`)
	}).Within(fw.Seconds(180)).Should(ContainSubstring("<%s: %s>", blocker.Reason, blocker.Message))
}
