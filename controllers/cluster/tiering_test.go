package cluster

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestOnlyNewReasonsInATieringReportCountAsChanges(t *testing.T) {
	book := NewFactBook()
	behind := func(reason, message string) *nodeapi.TieringProblem {
		return &nodeapi.TieringProblem{Reason: reason, Message: message}
	}
	of := func(partitions ...nodeapi.TieredPartition) *nodeapi.TieringReport {
		return &nodeapi.TieringReport{Checked: true, Partitions: partitions}
	}
	for _, step := range []struct {
		name            string
		report          *nodeapi.TieringReport
		node, partition bool
	}{
		{"the first report", of(nodeapi.TieredPartition{}), true, true},
		{"progress", of(nodeapi.TieredPartition{UploadedEnd: 7, CompleteAtMs: 9}), false, false},
		{"a problem", of(nodeapi.TieredPartition{Behind: behind(nodeapi.Backlog, "1 MiB")}), false, true},
		{"another message", of(nodeapi.TieredPartition{Behind: behind(nodeapi.Backlog, "2 MiB")}), false, false},
		{"another epoch", of(nodeapi.TieredPartition{LeaderEpoch: 1, Behind: behind(nodeapi.Backlog, "2 MiB")}), false, true},
		{"a problem that is no longer listed", of(), false, true},
		{"a problem of the bucket", &nodeapi.TieringReport{Checked: true, Bucket: behind(nodeapi.AccessDenied, "")}, true, false},
		{"no response", nil, true, false},
	} {
		if node, changed := book.SetTiering(1, NewNodeTiering("pod", step.report)); node != step.node || (changed != nil) != step.partition {
			t.Errorf("%s: the node changed: %t; the partitions: %v", step.name, node, changed)
		}
	}
}

func TestNodeClockDoesNotAdvanceTheRecoveryPoint(t *testing.T) {
	const ageMs = 60_000
	for _, lead := range []time.Duration{time.Hour, 0, -time.Hour} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			now := time.Now().Add(lead).UnixMilli()
			_ = json.NewEncoder(w).Encode(nodeapi.TieringReport{
				NowMs: now, MetadataBackupAtMs: now - ageMs, Partitions: []nodeapi.TieredPartition{{CompleteAtMs: now - ageMs}, {Index: 1}},
			})
		}))
		l, n := &live{facts: NewFactBook(), notify: func(Change) {}}, watched(1, node)
		n.tieringPod = "pod"
		shifted := func() int64 { return time.Now().Add(min(lead, 0)).UnixMilli() - ageMs }
		earliest := shifted()
		l.readTiering(t.Context(), n)
		latest, got := shifted(), l.facts.Tiering(1)
		node.Close()
		for _, at := range []int64{got.Report.MetadataBackupAtMs, got.Partitions[ident.TopicPartition{}].CompleteAtMs} {
			if at < earliest || at > latest {
				t.Errorf("with a lead of %s, got %d, want %d to %d", lead, at, earliest, latest)
			}
		}
		if at := got.Partitions[ident.TopicPartition{Index: 1}].CompleteAtMs; at != 0 {
			t.Errorf("with a lead of %s, an unknown time became %d", lead, at)
		}
	}
}

func TestReportsAreReadOftenOnlyWhileARequestedPointIsPending(t *testing.T) {
	requestedAt := time.UnixMilli(1_800_000_000_000)
	request := marks.BackupRequest{AtMs: requestedAt.UnixMilli(), CompleteByMs: requestedAt.UnixMilli()}
	delta := metadata.NewDelta(metadata.Empty())
	changes := marks.Backup{Request: request}.ChangesFrom(marks.Backup{})
	if err := delta.Replay(marks.BackupRecords(metadata.Empty(), &changes.Request().Resources[0])[0]); err != nil {
		t.Fatal(err)
	}
	l := &live{facts: NewFactBook(), state: State{Image: metadata.Empty()}}
	expect := func(step string, age time.Duration, want bool) {
		t.Helper()
		if got := l.awaitsRestorePoint(requestedAt.Add(age)); got != want {
			t.Errorf("%s: pending is %t", step, got)
		}
	}
	report := func(requestedAtMs int64) {
		points := &nodeapi.RestorePointReport{Requested: &nodeapi.RestorePoint{RequestedAtMs: requestedAtMs}}
		l.facts.SetTiering(1, NewNodeTiering("pod", &nodeapi.TieringReport{RestorePoints: points}))
	}
	expect("without a request", 0, false)
	l.state.Image = delta.Image(1, 1)
	report(request.AtMs - 1000)
	expect("with the point of an earlier request", 0, true)
	expect("before the request is due", -time.Second, false)
	expect("when the request is stuck", requestPatience, false)
	report(request.AtMs)
	expect("with the point", 0, false)
}
