package mirror

import (
	"context"
	"fmt"
	"io"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/mirrorplan"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// Report is the output of the mirror command.
type Report struct {
	Name   string  `json:"name"`
	Topics []Topic `json:"topics"`
	// Problems has those of the topics and the group offsets, including those that only the operator finds.
	Problems []string `json:"problems"`
	// Notices has the gaps of the topics, and the notices in the Mirror's status.
	Notices []string `json:"notices,omitempty"`
}

// Topic is the progress of one topic.
type Topic struct {
	Name       string           `json:"name"`
	State      mirrorlink.State `json:"state"`
	Partitions int              `json:"partitions"`
	LagRecords int64            `json:"lagRecords"`
	// LagMillis is that of the partition that is furthest behind, or -1 if one is unknown or the topic is promoted.
	LagMillis int64                  `json:"lagMillis"`
	Problem   *nodeapi.MirrorProblem `json:"problem,omitempty"`
	// Progress has the leaders' reports by index, or null where there is none.
	Progress []*nodeapi.MirrorPartition `json:"progress,omitempty"`
}

func progress(ctx context.Context, s *session.Session, format session.Format, args []string) error {
	m, err := open(ctx, s, args)
	if err != nil {
		return err
	}
	defer m.cluster.Close()
	report := m.report()
	if err := format.Print(s.Out, report, report.write); err != nil || len(report.Problems) == 0 {
		return err
	}
	return session.ErrProblem
}

func (m *subject) report() Report {
	report, copies := Report{Name: m.Name, Topics: []Topic{}, Problems: []string{}}, false
	for _, t := range m.topics {
		if t.Problem != nil {
			report.Problems = append(report.Problems, fmt.Sprintf("%s: %s: %s", t.Name, t.Problem.Reason, t.Problem.Message))
		}
		for _, problem := range t.OtherStopped() {
			report.Problems = append(report.Problems, fmt.Sprintf("%s: %s: %s", t.Name, problem.Reason, problem.Message))
		}
		if !t.Linked() {
			continue
		}
		for _, gap := range t.Gaps() {
			report.Notices = append(report.Notices, fmt.Sprintf("%s: %s: %s", t.Name, gap.Reason, gap.Message))
		}
		topic := Topic{Name: t.Name, State: t.Link.State, Partitions: t.Local.NumPartitions(), LagMillis: -1, Problem: t.Problem, Progress: t.Progress}
		now := time.Now()
		if behind := t.Loss(now); t.Link.ReadOnly() {
			if topic.LagRecords = behind.MissingOffsets; behind.CompleteAtMs > 0 {
				topic.LagMillis = now.UnixMilli() - behind.CompleteAtMs
			}
		}
		report.Topics, copies = append(report.Topics, topic), copies || t.Link.State.Copies()
	}
	if problem := m.observed.GroupsWithin(m.Name, mirrorplan.MaxLag).Problem; copies && problem != nil {
		report.Problems = append(report.Problems, problem.Message)
	}
	for _, notice := range m.Status.Notices {
		report.Notices = append(report.Notices, notice.Reason+": "+notice.Message)
	}
	if len(report.Topics) == 0 {
		problem := "the Mirror has no topic yet"
		for _, kind := range []string{hwv1alpha1.MirrorAccepted, hwv1alpha1.MirrorCaughtUp} {
			if c := meta.FindStatusCondition(m.Status.Conditions, kind); c != nil && c.Message != "" {
				problem += ": " + c.Message
			}
		}
		report.Problems = append(report.Problems, problem)
	}
	return report
}

func (r Report) write(w io.Writer) {
	table := session.NewTable(w, "TOPIC", "STATE", "PARTITIONS", "LAG", "BEHIND")
	for _, t := range r.Topics {
		behind := ""
		if t.LagMillis >= 0 {
			behind = (time.Duration(t.LagMillis) * time.Millisecond).Round(time.Second).String()
		}
		lag := fmt.Sprint(t.LagRecords)
		if t.Problem != nil && mirrorplan.Interrupts(t.Problem.Reason) { // The source's end may have moved since it was last read.
			lag += " or more"
		}
		table.Row(t.Name, t.State, t.Partitions, lag, behind)
	}
	table.Flush()
	session.Section(w, "Problems", r.Problems)
	session.Section(w, "Notices", r.Notices)
}
