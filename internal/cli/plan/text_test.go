package plan

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/highwater-io/highwater/internal/cli/forecast"
)

func TestChangeText(t *testing.T) {
	changed := Object{Kind: "ReplicaSet", Name: "logs"}
	changed.setChanges(
		map[string]any{"spec": map[string]any{"replicas": 5, "rack": map[string]any{"topologyKey": "zone"}, "networkPolicy": map[string]any{}}},
		map[string]any{"spec": map[string]any{"replicas": 3, "tls": map[string]any{}}, "metadata": map[string]any{"labels": map[string]any{"a\x1b": "b"}}})
	var out strings.Builder
	writeChange(&out, ChangeReport{
		Objects: []Object{changed, {APIVersion: "v1", Kind: "Secret", Name: "x\n", Result: Skipped}, {Kind: "Topic", Name: "t", Result: Rejected, Message: "no"}},
		Plans: []*forecast.Plan{{
			Namespace: "default", ReplicaSet: "logs",
			Steps:       []forecast.Step{{Stage: 1, Action: forecast.Reassign, Target: "2 partitions", Detail: "to empty broker 4"}, {Stage: 2, Action: forecast.RemovePod, Target: "logs-4"}},
			Moves:       []forecast.Move{{Topic: "a", From: []int32{4}, To: []int32{0}, Copies: 1, Bytes: new(int64(2048))}, {Topic: "b", From: []int32{4}, To: []int32{1}, Copies: 1}},
			Blockers:    []forecast.Notice{{Object: "ReplicaSet/logs", Reason: "ScaleDownBlocked", Message: "broker 3 stays"}},
			Assumptions: []string{"sizes do not matter"},
		}},
	})
	want := `ReplicaSet/logs: configured
  metadata.labels.a\x1b: unset -> "b"
  spec.networkPolicy: {} -> unset
  spec.rack.topologyKey: "zone" -> unset
  spec.replicas: 5 -> 3
  spec.tls: unset -> {}
Secret/x\n: skipped (v1 is not a Highwater API)
Topic/t: rejected: no

Plan for ReplicaSet default/logs: restart 0 pods, remove 1 pod, copy 2 replicas, then blocked

STAGE   ACTION      TARGET         DETAIL
1       Reassign    2 partitions   to empty broker 4
2       RemovePod   logs-4         -

PARTITION   FROM   TO   COPIES
a-0         4      0    1 replica, 2.0 KiB
b-0         4      1    1 replica, size unknown

Blocked by:
  - ReplicaSet/logs: ScaleDownBlocked: broker 3 stays

The plan assumes that:
  - sizes do not matter
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLossesComeFirst(t *testing.T) {
	losses := []forecast.Notice{
		{Object: "Topic/a", Reason: forecast.RecordsDeleted, Message: "old ones", Bytes: new(int64(2048))},
		{Object: "Topic/b", Reason: forecast.RecordsDeleted, Message: "old ones", Bytes: new(int64(1024))},
		{Object: "ReplicaSet/logs", Reason: forecast.AccessOpened, Message: "to all"},
	}
	var out strings.Builder
	writeChange(&out, ChangeReport{Losses: losses, Objects: []Object{{Kind: "Topic", Name: "a", Result: Configured}}, Plans: []*forecast.Plan{{
		Namespace: "default", ReplicaSet: "logs", Losses: losses, Warnings: []forecast.Notice{{Object: "ReplicaSet/logs", Reason: "OutageExpected", Message: "briefly"}},
	}}})
	want := `This change would delete records (up to 3.0 KiB), open access.

Warnings:
  - Topic/a: RecordsDeleted: old ones (up to 2.0 KiB now)
  - Topic/b: RecordsDeleted: old ones (up to 1.0 KiB now)
  - ReplicaSet/logs: AccessOpened: to all
  - ReplicaSet/logs: OutageExpected: briefly

Topic/a: configured

Plan for ReplicaSet default/logs: restart 0 pods, copy 0 replicas
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if losses[1].Bytes = nil; summarizeLosses(losses) != "delete records, open access" {
		t.Errorf("with an unknown size: got %q", summarizeLosses(losses))
	}
}

func TestLossTextCountsEveryPartitionAndListsTheWorst(t *testing.T) {
	report := LossReport{Loss: forecast.Loss{Quorum: forecast.QuorumLoss{Voters: []int32{0, 1, 2}, Remaining: []int32{2}, Majority: 2}}}
	for range maxRows + 2 {
		report.Partitions = append(report.Partitions, forecast.PartitionLoss{Effect: forecast.Offline})
	}
	report.Partitions = append(report.Partitions, forecast.PartitionLoss{Effect: forecast.UnderReplicated})
	var out strings.Builder
	writeLoss(&out, report)
	for _, want := range []string{"is NOT SAFE", "lost (1 of 3 voters left, 2 needed)", "52 offline, 1 under-replicated but writable", "... and 2 more"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
}

func TestALongListShowsTheItemsThatDiffer(t *testing.T) {
	long := strings.Repeat("x", maxValueRunes)
	var out strings.Builder
	writeFields(&out, diff("spec.listeners",
		[]any{map[string]any{"name": long, "port": 9093}}, []any{map[string]any{"name": long, "port": 9094}, map[string]any{"name": "b"}}))
	if want := "  spec.listeners[0].port: 9093 -> 9094\n  spec.listeners[1].name: unset -> \"b\"\n"; out.String() != want {
		t.Errorf("got\n%s", &out)
	}
}

func TestSummaryNamesANewMirror(t *testing.T) {
	create, promote := forecast.Step{Action: forecast.CreateMirror, Target: "dr"}, forecast.Step{Action: forecast.PromoteTopic, Target: "orders"}
	for want, steps := range map[string][]forecast.Step{"create Mirror dr": {create}, "create Mirror dr, promote 1 topic": {create, promote}} {
		if got := summarize(&forecast.Plan{Steps: steps}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
