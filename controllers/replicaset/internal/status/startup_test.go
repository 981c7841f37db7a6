package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// starting is a cluster whose broker 1 has been running for long without becoming ready.
type starting struct {
	Input
	warnings []string
}

func newStarting() *starting {
	s := &starting{Input: healthy()}
	s.Pods[1].Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
		Name: specs.ContainerName, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
	}}}
	fixture.Commit(&s.Snapshot, &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 1, Fenced: metadata.Fence})
	s.RS.Status = Compute(s.Input)
	return s
}

// after reconciles once, after d has passed and the broker has reported.
func (s *starting) after(d time.Duration, reported cluster.NodeMetadata) gate.Health {
	s.Now, s.Metadata = s.Now.Add(d), map[int32]cluster.NodeMetadata{1: reported}
	health, next := disruption.NewView(s.Snapshot, voters.Step{}).Health[1], Compute(s.Input)
	for _, event := range Events(s.Input, &next) {
		if event.Warning {
			s.warnings = append(s.warnings, event.Reason)
		}
	}
	s.RS.Status = next
	return health
}

func installing(bytes, endOffset int64) cluster.NodeMetadata {
	return cluster.NodeMetadata{
		Installs: []cluster.Install{{ID: ident.UUID{1}, SnapshotID: "s", Bytes: bytes, TotalBytes: 100}},
		Startup:  &cluster.Startup{MetadataEndOffset: endOffset},
	}
}

func recovering(logs, bytes int64) cluster.NodeMetadata {
	return cluster.NodeMetadata{Startup: &cluster.Startup{RemainingLogs: logs, RemainingBytes: bytes}}
}

func loading(bytes int64) cluster.NodeMetadata {
	return cluster.NodeMetadata{Startup: &cluster.Startup{LoadingMetadata: true, MetadataReadBytes: bytes}}
}

func TestStartupIsJudgedByProgress(t *testing.T) {
	for name, c := range map[string]struct {
		step    func(int64) cluster.NodeMetadata
		warning string
	}{
		"download":                  {func(n int64) cluster.NodeMetadata { return installing(n, 0) }, hwv1alpha1.EventSnapshotInstallStalled},
		"catching up after it":      {func(n int64) cluster.NodeMetadata { return installing(100, n) }, hwv1alpha1.EventSnapshotInstallStalled},
		"recovery of one large log": {func(n int64) cluster.NodeMetadata { return recovering(1, 100-n) }, hwv1alpha1.EventLogRecoveryStalled},
		"loading the metadata":      {loading, hwv1alpha1.EventMetadataLoadStalled},
		"opening many logs":         {func(n int64) cluster.NodeMetadata { return recovering(100-n, 0) }, hwv1alpha1.EventLogRecoveryStalled},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStarting()
			expect := func(d time.Duration, reported cluster.NodeMetadata, health gate.Health, warnings int) {
				t.Helper()
				if got := s.after(d, reported); got != health || !slices.Equal(s.warnings, slices.Repeat([]string{c.warning}, warnings)) {
					t.Fatalf("health %d, want %d; warnings %v, want %d", got, health, s.warnings, warnings)
				}
			}
			for n := range int64(20) {
				expect(30*time.Second, c.step(n+1), gate.Down, 0)
			}
			if disruption.NewView(s.Snapshot, voters.Step{}).StartupRecheck() == 0 {
				t.Error("nothing would reconcile during a stall")
			}
			// An operator that was down for an hour has not heard from the node yet.
			s.State.Since = s.Now.Add(time.Hour)
			expect(time.Hour, cluster.NodeMetadata{}, gate.Down, 0)
			expect(time.Second, c.step(21), gate.Down, 0)

			expect(observed.StallAfter-time.Second, c.step(21), gate.Down, 0)
			expect(time.Second, c.step(21), gate.Down, 1)
			expect(observed.BrokenAfter, c.step(21), gate.Broken, 1)
			expect(time.Second, c.step(22), gate.Down, 1)
			expect(observed.StallAfter, c.step(22), gate.Down, 2)
		})
	}
}

func TestANodeHasTimeToBecomeReadyAfterItsStartupWork(t *testing.T) {
	installed := installing(100, 0)
	installed.Installs[0].End = &cluster.InstallEnd{At: healthy().Now.Add(time.Hour)}
	for name, steps := range map[string][2]cluster.NodeMetadata{
		"install": {installing(1, 0), installed}, "recovery": {recovering(1, 1), recovering(0, 0)}, "load": {loading(1), {Startup: &cluster.Startup{}}},
	} {
		s := newStarting()
		s.after(0, steps[0])
		got := []gate.Health{s.after(time.Hour, steps[1]), s.after(observed.BrokenAfter, steps[1]), s.after(time.Second, steps[1])}
		if !slices.Equal(got, []gate.Health{gate.Down, gate.Down, gate.Broken}) || len(s.warnings) > 0 {
			t.Errorf("%s: health %v, warnings %v", name, got, s.warnings)
		}
	}
}

func TestAStalledInstallShowsItsBytes(t *testing.T) {
	s := newStarting()
	s.after(0, installing(30, 0))
	s.after(observed.StallAfter, installing(30, 0))
	install, c := s.RS.Status.Nodes[1].SnapshotInstall, meta.FindStatusCondition(s.RS.Status.Conditions, hwv1alpha1.ReplicaSetSnapshotInstalling)
	if install.ReceivedBytes != 30 || install.TotalBytes != 100 || c.Reason != hwv1alpha1.ReasonInstallStalled ||
		!strings.HasSuffix(c.Message, "30 B of 100 B (30%), reported no progress since 1970-01-01T00:01:40Z") {
		t.Errorf("%+v, %+v", install, c)
	}
}

func TestADownloadThatKeepsRestartingStalls(t *testing.T) {
	s := newStarting()
	download := func(upTo int64, want gate.Health, warnings int) {
		t.Helper()
		var got gate.Health
		for n := range upTo {
			got = s.after(15*time.Second, installing(n+1, 0))
		}
		if got != want || len(s.warnings) != warnings {
			t.Fatalf("health %d, want %d; warnings %v, want %d; %+v", got, want, s.warnings, warnings, s.RS.Status.Nodes[1].SnapshotInstall)
		}
	}
	for range 3 {
		download(50, gate.Down, 0)
	}
	download(50, gate.Broken, 1)
	download(50, gate.Broken, 1)
	download(51, gate.Down, 1)
	download(51, gate.Broken, 2)

	s.Pods[1].CreationTimestamp = s.Timestamp()
	for range 3 {
		download(20, gate.Down, 2)
	}
	download(20, gate.Broken, 3)
}
