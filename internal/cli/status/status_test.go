package status

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate/gatetest"
	"github.com/highwater-io/highwater/internal/cli/clitest"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/transactions"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

type ids = gatetest.IDs

var testLayout = layout{suggest: func(args ...string) string { return strings.Join(args, " ") }}

func observe(c clitest.Cluster) *observed {
	return &observed{now: clitest.Now, rs: c.ReplicaSet, pods: c.Pods, metadata: c.Metadata, slow: slow{partitions: c.Partitions()}}
}

func withISR(isr ...ident.NodeID) *observed {
	return observe(clitest.New(gatetest.Image(gatetest.Partition{Replicas: ids{0, 1, 2}, ISR: isr, MinISR: 2}), 3))
}

func (o *observed) set(conditionType string, status metav1.ConditionStatus, reason, message string) {
	o.rs.Status.Conditions = append([]metav1.Condition{{
		Type: conditionType, Status: status, Reason: reason, Message: message, LastTransitionTime: metav1.NewTime(o.now.Add(-time.Minute)),
	}}, o.rs.Status.Conditions...)
}

func text(l layout, r *Report) string {
	var out strings.Builder
	l.render(&out, r)
	return out.String()
}

func flappedAgo(d time.Duration) func(*observed) {
	return func(o *observed) {
		o.partitions[0].Status.Replicas = []hwv1alpha1.ReplicaStatus{{ID: 2, Flapping: &hwv1alpha1.ReplicaFlapping{LastChange: metav1.NewTime(o.now.Add(-d))}}}
	}
}

func TestVerdicts(t *testing.T) {
	hanging := transactions.Blocked{
		Key:         partitionstate.Key{Topic: "promoted", Index: 2},
		Transaction: nodeapi.Transaction{Overdue: &nodeapi.Overdue{Reason: hwv1alpha1.ReasonTransactionHanging}},
	}
	for _, c := range []struct {
		name    string
		isr     ids
		disturb func(*observed)
		health  Health
		says    string
	}{
		{"healthy", ids{0, 1, 2}, func(*observed) {}, Healthy, "1 in 1 topic; all in sync"},
		{"under-replicated", ids{0, 1}, func(*observed) {}, Degraded, "For details: partition t0"},
		{"below min ISR", ids{0}, func(*observed) {}, Unavailable, "1 partition below min ISR"},
		{"offline", nil, func(*observed) {}, Unavailable, "1 partition without a leader"},
		{"no object", ids{0, 1}, func(o *observed) { o.partitions = nil }, Degraded, "For details: partition t0/0"},
		{"forbidden, healthy", ids{0, 1, 2}, func(o *observed) { o.metadata, o.metadataErr = nil, session.ErrForbidden }, Healthy, "pods/portforward"},
		{"forbidden, below min ISR", ids{0}, func(o *observed) { o.metadata, o.metadataErr = nil, session.ErrForbidden }, Unavailable, "t0/0 UnderMinISR"},
		{"forbidden, offline without an object", ids{0, 1, 2}, func(o *observed) {
			o.metadata, o.metadataErr, o.rs.Status.Partitions = nil, session.ErrForbidden, &hwv1alpha1.PartitionCounts{Total: 9, Offline: 2}
		}, Unavailable, "9; 2 offline"},
		{"quorum and operator down", ids{0, 1, 2}, func(o *observed) { o.metadata, o.metadataErr = nil, session.ErrNoQuorumLeader }, Unavailable, "no known leader"},
		{"operator never ran", ids{0, 1, 2}, func(o *observed) {
			o.metadata, o.metadataErr, o.rs.Status = nil, session.ErrNoVoter, hwv1alpha1.ReplicaSetStatus{}
		}, Unavailable, "The operator has not reported"},
		{"operator behind", ids{0, 1, 2}, func(o *observed) { o.rs.Status.Nodes[1].State = hwv1alpha1.NodeFenced }, Healthy, "check that the operator runs"},
		{"pods forbidden", ids{0, 1, 2}, func(o *observed) { o.pods, o.podsErr = nil, errors.New("forbidden") }, Healthy, "incomplete: forbidden"},
		{"voter behind", ids{0, 1, 2}, func(o *observed) { o.metadata.Quorum.Voters[2].Lag = time.Minute }, Degraded, "Node 1002 (logs-1002): it is behind"},
		{"crash loop", ids{0, 1, 2}, func(o *observed) {
			o.pods[1].Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
				State:                corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
				LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: "bad\x1b[2J"}},
			}}}
		}, Degraded, `its pod is CrashLoopBackOff: bad\x1b[2J`},
		{"disk almost full", ids{0, 1, 2}, func(o *observed) {
			o.disks = map[int32]session.NodeResult[*Disk]{2: {Value: &Disk{UsedBytes: 92, TotalBytes: 100}}}
		}, Degraded, "its volume is 92% full"},
		{"active broker does not respond", ids{0, 1, 2}, func(o *observed) {
			o.disks = map[int32]session.NodeResult[*Disk]{1: {}, 2: {Err: errors.New("timeout")}}
		}, Healthy, "Cannot query 1 active broker (2): timeout."},
		{"large shared disk", ids{0, 1, 2}, func(o *observed) {
			o.disks = map[int32]session.NodeResult[*Disk]{2: {Value: &Disk{UsedBytes: 920 << 30, TotalBytes: 1000 << 30}}}
		}, Healthy, "92% of"},
		{"stalled install", ids{0, 1, 2}, func(o *observed) {
			o.metadata, o.rs.Status.Nodes[1].SnapshotInstall = nil, &hwv1alpha1.SnapshotInstallStatus{StartupProgress: hwv1alpha1.StartupProgress{Stalled: true}}
		}, Degraded, "it is installing a metadata snapshot, with no progress since"},
		{"metadata load", ids{0, 1, 2}, func(o *observed) {
			o.metadata, o.rs.Status.Nodes[1].State, o.rs.Status.Nodes[1].MetadataLoad = nil, hwv1alpha1.NodeFenced, &hwv1alpha1.MetadataLoadStatus{}
		}, Degraded, "it is loading its metadata"},
		{"log recovery", ids{0, 1, 2}, func(o *observed) {
			o.metadata, o.rs.Status.Nodes[1].State, o.rs.Status.Nodes[1].LogRecovery = nil, hwv1alpha1.NodeFenced, &hwv1alpha1.LogRecoveryStatus{RemainingLogs: 7}
		}, Degraded, "it has 7 logs left to recover"},
		{"flapping", ids{0, 1, 2}, flappedAgo(time.Minute), Degraded, "1 partition with a replica that keeps leaving the ISR, including t0."},
		{"lost offsets", ids{0, 1, 2}, func(o *observed) {
			lost := []hwv1alpha1.OffsetRange{{FromOffset: 5, ToOffset: 9}}
			o.partitions[0].Status.Replicas = []hwv1alpha1.ReplicaStatus{{ID: 0, Damage: &hwv1alpha1.ReplicaDamage{Lost: lost}}}
		}, Degraded, "1 partition with lost offsets that no replica has, including t0."},
		{"no longer flapping", ids{0, 1, 2}, flappedAgo(flappingWindow), Healthy, "all in sync"},
		{"roll in progress", ids{0, 1, 2}, func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonPodsOutdated, "waiting")
		}, Healthy, "PodsOutdated (started 60s ago): waiting"},
		{"roll stalled", ids{0, 1, 2}, func(o *observed) {
			o.set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonRollStalled, "bad image")
		}, Degraded, "cannot continue (RollStalled)"},
		{"rejected Topic", ids{0, 1, 2}, func(o *observed) {
			o.topics = []hwv1alpha1.Topic{{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Status: hwv1alpha1.TopicStatus{Conditions: []metav1.Condition{{
				Type: hwv1alpha1.PartitionAccepted, Status: metav1.ConditionFalse, Reason: "InvalidSpec", Message: "why",
			}}}}}
		}, Degraded, "Topic a (InvalidSpec): why"},
		{"compaction behind", ids{0, 1, 2}, func(o *observed) {
			o.partitions[0].Status.Conditions = []metav1.Condition{{
				Type: hwv1alpha1.PartitionCompacted, Status: metav1.ConditionFalse, Reason: hwv1alpha1.ReasonCompactionNoRoom, Message: "why",
			}}
		}, Healthy, "Compaction has a problem on the Partition t0 (CompactionNoRoom): why"},
		{"overdue transaction without an object", ids{0, 1, 2}, func(o *observed) {
			o.overdue.Partitions = []transactions.Blocked{hanging}
		}, Degraded, "1 partition with an overdue transaction that blocks read_committed consumers, including promoted/2 (TransactionHanging)."},
		{"transaction that hangs on followers", ids{0, 1, 2}, func(o *observed) {
			o.overdue.Partitions = []transactions.Blocked{hanging}
			o.overdue.Partitions[0].Followers = []int32{1}
		}, Degraded, "including promoted/2 (TransactionHanging, only on followers: 1)."},
		{"overdue transaction that only the operator reports", ids{0, 1, 2}, func(o *observed) {
			o.partitions[0].Status.Conditions = []metav1.Condition{{
				Type: hwv1alpha1.PartitionTransactionOverdue, Status: metav1.ConditionTrue, Reason: hwv1alpha1.ReasonCoordinatorDelayed, Message: "why",
			}}
		}, Healthy, "A transaction is overdue on the Partition t0 (CoordinatorDelayed): why"},
		{"transactions not checked", ids{0, 1, 2}, func(o *observed) {
			o.overdue.Errors = map[int32]error{1: session.ErrBusy}
		}, Healthy, "Cannot check 1 broker (1) for overdue transactions"},
		{"hibernated", nil, func(o *observed) {
			o.rs.Spec.Hibernate = true
			o.set(hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated, "")
			o.set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated, "")
		}, Hibernated, "spec.hibernate"},
	} {
		o := withISR(c.isr...)
		c.disturb(o)
		r := snapshotOf(o).Report
		out := text(testLayout, r)
		if r.Health != c.health || !strings.Contains(strings.Join(strings.Fields(out), " "), c.says) {
			t.Errorf("%s: want %s and %q in:\n%s", c.name, c.health, c.says, out)
		}
		if problem := c.health == Degraded || c.health == Unavailable; problem != (len(r.Problems) > 0) {
			t.Errorf("%s: %s with problems %q, which decide the exit code", c.name, r.Health, r.Problems)
		}
	}
}

func TestLargeOutageFitsOneScreenWithTheWorstFirst(t *testing.T) {
	const brokers, topics, partitions = 60, 50, 100
	var fenced []int32
	for id := int32(40); id < brokers; id++ {
		fenced = append(fenced, id)
	}
	delta := metadata.NewDelta(metadata.Empty())
	replay := func(r metadata.Record) {
		metadata.Pinned.Stamp(r)
		if err := delta.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	for topic := range topics {
		id := ident.UUID{1, byte(topic)}
		replay(&metadata.TopicRecord{Name: fmt.Sprintf("topic-%02d", topic), TopicID: id})
		for index := range int32(partitions) {
			first := ident.NodeID(index % 20)
			r := &metadata.PartitionRecord{
				TopicID: id, PartitionID: index, Replicas: ids{first, first + 20, first + 40}, ISR: ids{first, first + 20}, Leader: first,
				Directories: make([]ident.UUID, 3),
			}
			if topic == topics-1 && index == partitions-1 {
				r.ISR, r.Leader = nil, ident.NoNode
			}
			replay(r)
		}
	}
	o := observe(clitest.New(delta.Image(1, 1), brokers, fenced...))
	o.set(hwv1alpha1.ReplicaSetProgressing, metav1.ConditionTrue, hwv1alpha1.ReasonRollBlocked, strings.Repeat("long ", 1000))
	r := snapshotOf(o).Report

	out := text(testLayout, r)
	lines := strings.Split(out, "\n")
	if len(lines) > 45 || !strings.Contains(out, "topic-49/99") || !strings.Contains(out, "... and 4994 more in 50 topics") {
		t.Errorf("want at most 45 lines with the offline partition and a count of the others, got %d:\n%s", len(lines), out)
	}
	for _, line := range lines {
		if len(line) > session.Width {
			t.Errorf("line has %d columns: %s", len(line), line)
		}
	}
	all := testLayout
	all.all = true
	if n := strings.Count(text(all, r), "\ntopic-"); n != topics*partitions {
		t.Errorf("--all lists %d partitions, want %d", n, topics*partitions)
	}
}

func TestWatchPrintsOnlyChangesAndSurvivesErrors(t *testing.T) {
	var out, errOut strings.Builder
	p := &watchPrinter{out: &out, errOut: &errOut, layout: testLayout}
	step := func(o *observed, wantReports int) {
		t.Helper()
		if err := p.print(snapshotOf(o).Report); err != nil || strings.Count(out.String(), "--- ") != wantReports {
			t.Fatalf("error %v; want %d reports in:\n%s", err, wantReports, &out)
		}
	}
	step(withISR(0, 1, 2), 1)
	later := withISR(0, 1, 2)
	later.now, later.disks = later.now.Add(time.Minute), map[int32]session.NodeResult[*Disk]{0: {Value: &Disk{1, 100}}}
	step(later, 1)
	step(withISR(0, 1), 2)
	p.fail(errors.New("connection refused"))
	p.fail(errors.New("connection refused"))
	step(withISR(0, 1), 3)
	if n := strings.Count(errOut.String(), "connection refused"); n != 1 {
		t.Errorf("the error was printed %d times, want once", n)
	}
}

func TestWatchKeepsTheSummaryOnASmallTerminal(t *testing.T) {
	var out strings.Builder
	p := &watchPrinter{out: &out, layout: testLayout, screen: &session.Screen{Out: &out, Height: func() int { return 10 }}}
	if err := p.print(snapshotOf(withISR(0)).Report); err != nil {
		t.Fatal(err)
	}
	out.Reset()
	p.fail(errors.New("connection refused"))
	if screen := out.String(); !strings.HasPrefix(screen, session.ClearScreen) || strings.Count(screen, "\n") != 9 ||
		!strings.Contains(screen, "Unavailable") || !strings.Contains(screen, "connection refused") {
		t.Errorf("unexpected screen:\n%q", screen)
	}
}
