package access

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	closed = "updateStrategy: {maintenance: {windows: [{start: '12:00', end: '13:00'}]}}"
	plain  = "listeners: [{name: a, port: 9092}]"
	moved  = "listeners: [{name: a, port: 9099}]"
	scram  = "tls: {}, listeners: [{name: a, port: 9092, tls: true, authentication: [ScramSHA512]}]"
	acls   = scram + ", authorization: {superUsers: ['User:$a']}"
)

// changing returns a cluster with the fields in spec. Its first broker was created with first, the other nodes with rest.
func changing(g *WithT, spec, first, rest string) observed.Snapshot {
	snap := fixture.Healthy()
	with := func(fields string) *resolved.ReplicaSet {
		rs := snap.RS.DeepCopy()
		g.Expect(yaml.UnmarshalStrict([]byte("{"+fields+"}"), &rs.Spec)).To(Succeed())
		return rs
	}
	for _, node := range snap.Nodes {
		rs := with(rest)
		if node.ID == 0 {
			rs = with(first)
		}
		pod, err := specs.Pod(rs, node, specs.Identity{}, "image")
		g.Expect(err).NotTo(HaveOccurred())
		pod.Status = snap.Pods[node.ID].Status
		snap.Pods[node.ID] = pod
	}
	next := with(spec)
	snap.RS = with(rest)
	next.Status.Listeners = listeners.Statuses(snap, nil)
	snap.RS = next
	snap.RS.Status.Listeners = listeners.Statuses(snap, nil)
	return snap
}

func TestAChangeThatClientsDependOnReachesNoPodOrAll(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		harmless      bool
	}{
		"port":              {before: plain, after: moved},
		"default listener":  {after: moved},
		"type":              {before: "listeners: [{name: a, port: 9092, type: NodePort}]", after: plain},
		"listener's TLS":    {before: "tls: {}", after: scram},
		"mechanism":         {before: scram, after: strings.Replace(scram, "512", "256", 1)},
		"authorization":     {before: scram, after: acls},
		"super users":       {before: acls, after: scram + ", authorization: {}"},
		"TLS removed":       {before: acls, after: plain},
		"further listener":  {plain, "listeners: [{name: a, port: 9092}, {name: b, port: 9099}]", true},
		"further mechanism": {scram, strings.Replace(scram, "512", "512, Plain", 1), true},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			for _, wait := range []string{closed, "paused: true"} {
				snap, notes := changing(g, c.after+", "+wait, c.before, c.before), &findings.Log{}
				evicted := snap.Pods[1]
				delete(snap.Pods, 1)
				node, _ := snap.Node(1)
				g.Expect(specs.Pod(Decide(notes, snap).ForPods(snap.RS), node, specs.Identity{}, "image")).To(And(
					HaveField("Spec", evicted.Spec), HaveField("Annotations", evicted.Annotations)))
				g.Expect(notes.Progress).NotTo(BeEmpty())
			}
			begun := changing(g, c.after+", "+closed, c.after, c.before)
			g.Expect(Decide(&findings.Log{}, begun).Window.Closed).To(Equal(c.harmless))
		})
	}
}

func TestNothingIsHeldFromARequestedRestartOrARepair(t *testing.T) {
	g := NewWithT(t)
	broken := changing(g, moved+", "+closed, plain, plain)
	for _, id := range broken.BrokerIDs() {
		broken.Pods[id].Status = corev1.PodStatus{}
	}
	for _, snap := range []observed.Snapshot{
		broken, changing(g, moved, plain, plain), changing(g, moved+", restartedAt: '2026-01-31T12:00:00Z', "+closed, plain, plain),
	} {
		g.Expect(Decide(&findings.Log{}, snap).ForPods(snap.RS)).To(Equal(snap.RS))
	}
}

func TestALeaderThatAloneEnforcesACLsIsReported(t *testing.T) {
	g := NewWithT(t)
	const strict = scram + ", authorization: {}"
	for rest, want := range map[string]int{scram: 1, acls: 1, strict: 0} {
		snap, id, first := changing(g, strict, strict, rest), ident.UUID{77}, []ident.NodeID{0}
		fixture.Commit(&snap, &metadata.TopicRecord{Name: "led", TopicID: id})
		fixture.Commit(&snap, &metadata.PartitionRecord{TopicID: id, Replicas: first, ISR: first, Directories: make([]ident.UUID, 1)})
		g.Expect(listeners.UnreachableLeaders(snap, nil)).To(HaveLen(want), rest)
	}
}

func TestWithoutABrokerTheWholeChangeAppliesWithAWarning(t *testing.T) {
	g := NewWithT(t)
	snap, notes := changing(g, acls+", "+closed, plain, plain), &findings.Log{}
	snap.RS.Status.Listeners = []hwv1alpha1.ListenerStatus{{Name: "a", Port: 9092, State: hwv1alpha1.ListenerChanging}}
	for _, id := range snap.BrokerIDs() {
		delete(snap.Pods, id)
	}
	g.Expect(Decide(notes, snap).ForPods(snap.RS)).To(Equal(snap.RS))
	g.Expect(notes.Events).To(ConsistOf(HaveField("Message", ContainSubstring("port 9092 applies now"))))
}

func TestAHeldListenerKeepsItsNetworkPolicyPeers(t *testing.T) {
	g := NewWithT(t)
	const before = "listeners: [{name: a, port: 9097, networkPolicyPeers: [{podSelector: {matchLabels: {a: b}}}]}]"
	snap := changing(g, moved+", networkPolicy: {}, "+closed, before, before)
	g.Expect(Decide(&findings.Log{}, snap).Provided(snap).RS.EffectiveListeners()).To(ContainElement(And(
		HaveField("Port", int32(9097)), HaveField("NetworkPolicyPeers", HaveLen(1)))))
}

func TestEditedPodMetadataDoesNotChangeWhatIsHeld(t *testing.T) {
	const before = "tls: {}, listeners: [{name: a, port: 9097, type: NodePort, tls: true, authentication: [Certificate], clientCA: {name: ours}}]"
	for name, edit := range map[string]func(*corev1.Pod){
		"annotations": func(pod *corev1.Pod) { pod.Annotations = nil },
		"role":        func(pod *corev1.Pod) { pod.Labels[specs.LabelRole] = "voter" },
	} {
		for _, spec := range []string{before, "tls: {}, " + moved} {
			g := NewWithT(t)
			snap := changing(g, spec+", "+closed, before, before)
			for _, id := range snap.BrokerIDs() {
				edit(snap.Pods[id])
			}
			snap.RS.Status.Listeners = listeners.Statuses(snap, nil)
			plan := Decide(&findings.Log{}, snap)
			g.Expect(plan.Window.Closed).To(BeTrue(), name)
			g.Expect(plan.ForPods(snap.RS).EffectiveListeners()).To(Equal(changing(g, before, before, before).RS.EffectiveListeners()), name)
		}
	}
}

func TestAWorkingListenerKeepsItsRoutesWhileRestartsWait(t *testing.T) {
	g := NewWithT(t)
	const routed = "tls: {}, listeners: [{name: a, port: 9097, tls: true, type: TLSRoute, parentRefs: [{name: edge}], advertised: {host: 'old-{nodeId}'}}]"
	for _, c := range []struct {
		from, to, wait string
		state          hwv1alpha1.ListenerState
		held           bool
	}{
		{"old", "new", closed, hwv1alpha1.ListenerReady, true},
		{"edge", "other", "paused: true", hwv1alpha1.ListenerReady, true},
		{"old", "new", "", hwv1alpha1.ListenerChanging, false},
		{"old", "repaired", closed, hwv1alpha1.ListenerPending, false},
		{"edge", "edge}, {name: further", closed, hwv1alpha1.ListenerReady, false},
	} {
		snap, before := changing(g, strings.Replace(routed, c.from, c.to, 1)+", "+c.wait, routed, routed), changing(g, routed, routed, routed)
		snap.RS.Status.Listeners = before.RS.Status.Listeners
		snap.RS.Status.Listeners[0].State = c.state
		want := snap.RS.Spec.Listeners
		if c.held {
			want = before.RS.Spec.Listeners
		}
		for range 2 { // The second reconciliation has only the status of the first.
			plan, statuses := Decide(&findings.Log{}, snap), listeners.Statuses(snap, nil)
			g.Expect(plan.Provided(snap).RS.Spec.Listeners).To(Equal(want), "%+v", c)
			listeners.MarkHeld(snap.RS, statuses, plan.HeldRoutes)
			snap.RS.Status.Listeners = statuses
		}
	}
}

func TestHibernationLeavesAChangeOfRoutesToTheWarningAtTheNextStart(t *testing.T) {
	const routed = "tls: {}, listeners: [{name: a, port: 9097, type: Route, tls: true, advertised: {host: 'old-{nodeId}.example'}}]"
	g := NewWithT(t)
	snap := changing(g, strings.Replace(routed, "old", "new", 1)+", hibernate: true, "+closed, routed, routed)
	snap.RS.Status.Listeners = changing(g, routed, routed, routed).RS.Status.Listeners
	snap.RS.Status.Listeners[0].State = hwv1alpha1.ListenerReady
	clear(snap.Pods)
	g.Expect(Decide(&findings.Log{}, snap).HeldRoutes).To(ConsistOf(int32(9097)))
}

func TestOnlyALastingRejectionReleasesAChangeOfRoutes(t *testing.T) {
	g := NewWithT(t)
	snap := changing(g, plain, plain, plain)
	for age, want := range map[time.Duration]bool{time.Minute: false, 2 * time.Minute: true} {
		for _, state := range []hwv1alpha1.ListenerState{hwv1alpha1.ListenerPending, hwv1alpha1.ListenerChanging} {
			s := hwv1alpha1.ListenerStatus{State: state, Bootstrap: "old:443", RouteProblem: "any"}
			g.Expect(needsRepair(snap, s)).To(BeFalse())
			s.RouteRejectedSince = new(metav1.NewTime(snap.Now.Add(-age)))
			g.Expect(needsRepair(snap, s)).To(Equal(want), "%s for %v", state, age)
		}
	}
}
