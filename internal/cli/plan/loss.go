package plan

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
)

func runLoss(ctx context.Context, s *session.Session, o options) error {
	ctx, cancel := s.WithTimeout(ctx)
	defer cancel()
	c, err := s.Connect(ctx, o.replicaSet)
	if err != nil {
		return err
	}
	defer c.Close()
	rs := c.ReplicaSet
	m, err := c.Metadata(ctx)
	if err != nil {
		return fmt.Errorf("read the metadata of ReplicaSet %s: %w; see %s", rs.Name, err, s.Suggest("status", rs.Name))
	}
	layout, err := readLayout(ctx, c.Kube, rs, m.Image)
	if err != nil {
		return err
	}
	if err := layout.findIdleHosts(ctx, c.Kube, o.lose); err != nil {
		return err
	}
	report := LossReport{Namespace: rs.Namespace, ReplicaSet: rs.Name}
	if report.Nodes, err = layout.resolve(o.lose); err != nil {
		return err
	}
	if report.Loss, err = forecast.Lose(forecast.Observed{Image: m.Image, Quorum: m.Quorum}, specs.MinInSyncReplicas(rs), idsOf(report.Nodes)); err != nil {
		return err
	}
	if err := o.format.Print(s.Out, report, func(w io.Writer) { writeLoss(w, report) }); err != nil || report.Safe {
		return err
	}
	return session.ErrProblem
}

func writeLoss(w io.Writer, report LossReport) {
	verdict := "NOT SAFE"
	if report.Safe {
		verdict = "safe"
	}
	fmt.Fprintf(w, "Losing %s of ReplicaSet %s/%s is %s\n", session.Count(len(report.Nodes), "node"), report.Namespace, report.ReplicaSet, verdict)
	writeRows(w, report.Nodes, []any{"ID", "POD", "KUBERNETES NODE", "ZONE"}, func(n Node) []any {
		return []any{n.ID, n.Pod, n.Host, strings.Join(n.Zones, ",")}
	})
	fmt.Fprintf(w, "\nQuorum:      %s\nPartitions:  %s\n", quorumText(report.Quorum), partitionsText(report.Partitions))
	harmed := slices.DeleteFunc(slices.Clone(report.Partitions), func(p forecast.PartitionLoss) bool { return p.Effect == forecast.UnderReplicated })
	writeRows(w, harmed, []any{"PARTITION", "EFFECT", "REPLICAS", "LEADER", "ISR", "MIN ISR"}, func(p forecast.PartitionLoss) []any {
		effect, leader := string(p.Effect), fmt.Sprint(p.Leader)
		if p.Already {
			effect += " (already)"
		}
		if p.Effect == forecast.Offline {
			leader = ""
		}
		return []any{fmt.Sprintf("%s-%d", p.Topic, p.Partition), effect, session.IDs(p.Replicas), leader, session.IDs(p.ISR), p.MinISR}
	})
}

func quorumText(q forecast.QuorumLoss) string {
	counts := fmt.Sprintf("%d of %s left, %d needed", len(q.Remaining), session.Count(len(q.Voters), "voter"), q.Majority)
	switch {
	case !q.Survives:
		return "lost (" + counts + "); no leader can be elected and no ISR can change"
	case q.LeaderLost:
		return "survives with a new leader (" + counts + ")"
	}
	return "survives (" + counts + ")"
}

var effectTexts = map[forecast.Effect]string{
	forecast.Offline:         "offline",
	forecast.UncleanElection: "may lose records in an unclean election",
	forecast.UnderMinISR:     "below min ISR",
	forecast.WritesStall:     "stalled for acks=all",
	forecast.UnderReplicated: "under-replicated but writable",
}

// partitionsText counts partitions that are ordered by effect.
func partitionsText(partitions []forecast.PartitionLoss) string {
	if len(partitions) == 0 {
		return "none affected"
	}
	var texts []string
	for first, i := 0, 1; i <= len(partitions); i++ {
		if i == len(partitions) || partitions[i].Effect != partitions[first].Effect {
			texts, first = append(texts, fmt.Sprint(i-first, " ", effectTexts[partitions[first].Effect])), i
		}
	}
	return strings.Join(texts, ", ")
}
