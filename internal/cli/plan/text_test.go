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
