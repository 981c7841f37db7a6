package mirror

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// stepTimeout limits one request to a leader, which compares for about 2 s unless the source is slow.
const stepTimeout = 30 * time.Second

// Verified is the result for one partition.
type Verified struct {
	Topic string `json:"topic"`
	Index int32  `json:"partition"`
	nodeapi.MirrorVerification
}

func (v Verified) failed() bool { return v.Differs || v.MissingHead != nil || v.Problem != nil }

func verifyCommand(s *session.Session) *cobra.Command {
	var format session.Format
	var topics []string
	cmd := &cobra.Command{
		Use:   "verify [NAME]",
		Short: "Compare a Mirror's records with those of its source",
		Long: `Have each leader compare checksums of the timestamp, key, value and headers of every record that both clusters have now. That
reads the topics again from the source, within the Mirror's bandwidth limit. Promoted topics can be verified too.

The exit code is 4 if a record differs, the copy starts after its source, or a partition could not be compared.
Lag is shown, and is no difference.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return verify(cmd.Context(), s, format, args, topics) },
	}
	cmd.Flags().StringSliceVar(&topics, "topic", nil, "topics to verify (default: all)")
	format.AddFlag(cmd)
	return s.Bind(cmd)
}

func verify(ctx context.Context, s *session.Session, format session.Format, args, topics []string) error {
	m, err := open(ctx, s, args)
	if err != nil {
		return err
	}
	defer m.cluster.Close()
	results := []Verified{}
	for _, t := range m.topics {
		if t.Linked() && (len(topics) == 0 || slices.Contains(topics, t.Name)) {
			for index, state := range t.Local.Partitions() {
				results = append(results, Verified{t.Name, index, verifyPartition(ctx, m.cluster, t.Name, index, state.Leader)})
			}
		}
	}
	for _, name := range topics {
		if !slices.ContainsFunc(results, func(v Verified) bool { return v.Topic == name }) {
			return session.Usagef("Mirror %s has no topic %q; kubectl highwater mirror %[1]s lists them", m.Name, name)
		}
	}
	if len(results) == 0 {
		return fmt.Errorf("there is nothing to verify, because Mirror %s has no topic yet", m.Name)
	}
	if err := format.Print(s.Out, results, func(w io.Writer) { writeVerified(w, results) }); err != nil {
		return err
	}
	if slices.ContainsFunc(results, Verified.failed) {
		return session.ErrProblem
	}
	return nil
}

// verifyPartition stops at the end that the first response reports, so that it finishes while producers write.
func verifyPartition(ctx context.Context, c *session.Cluster, topic string, index int32, leader ident.NodeID) (total nodeapi.MirrorVerification) {
	if leader == ident.NoNode {
		return nodeapi.MirrorVerification{Problem: nodeapi.Problemf(nodeapi.MirrorPending, "the partition has no leader")}
	}
	for end := ident.Offset(-1); end < 0 || total.Next < end && !total.Differs && total.Problem == nil; {
		query := url.Values{"topic": {topic}, "index": {fmt.Sprint(index)}, "from": {fmt.Sprint(total.Next)}}
		stepCtx, cancel := context.WithTimeout(ctx, stepTimeout)
		step, err := session.Getter[nodeapi.MirrorVerification](stepCtx, c, nodeapi.MirrorVerifyPath, query)(stepCtx, int32(leader))
		cancel()
		if err != nil {
			total.Problem = nodeapi.Problemf(nodeapi.MirrorPending, "broker %d: %v", leader, err)
			break
		}
		if step.Equal, step.Compacted = step.Equal+total.Equal, step.Compacted+total.Compacted; end < 0 || step.End < end {
			end = max(step.End, 0)
		}
		total = step
	}
	return total
}

func writeVerified(w io.Writer, results []Verified) {
	table := session.NewTable(w, "PARTITION", "EQUAL", "COMPACTED", "LAG", "RESULT")
	for _, v := range results {
		result := "identical"
		switch {
		case v.Problem != nil:
			result = "not verified: " + v.Problem.Message
		case v.Differs:
			result = fmt.Sprintf("differs at offset %d", v.Next)
		case v.MissingHead != nil:
			result = fmt.Sprintf("the copy lacks the offsets %v", v.MissingHead)
		case v.Equal == 0:
			result = "no record is in both"
		case v.HighWatermark > v.SourceEnd:
			result = fmt.Sprintf("identical below offset %d, where the source ends", v.SourceEnd)
		case v.HighWatermark < v.SourceEnd:
			result = fmt.Sprintf("identical below offset %d, where the copy ends", v.HighWatermark)
		}
		table.Row(fmt.Sprintf("%s-%d", v.Topic, v.Index), v.Equal, v.Compacted, max(v.SourceEnd-v.HighWatermark, 0), result)
	}
	table.Flush()
}
