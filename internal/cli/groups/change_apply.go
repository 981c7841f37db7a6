package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/group"
)

// planner returns the change of a group without members.
type planner func(context.Context, request, *kgo.Client, stored) (*Change, error)

// bindChange adds the argument and the flags of a change to cmd, and runs it with plan.
func (k kind) bindChange(s *session.Session, plan planner, cmd *cobra.Command) *cobra.Command {
	var approval session.Approval
	approval.AddFlags(cmd)
	cmd.Args = cobra.MatchAll(session.GroupArgument, cmd.Args)
	cmd.ValidArgsFunction = k.completeName(s)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		planning, cancel := s.WithTimeout(cmd.Context())
		defer cancel()
		return s.WithKafka(planning, func(c *session.Cluster, client *kgo.Client) error {
			r := request{s, c, k, args, approval.Format}
			before, err := r.readEmpty(planning, client)
			if err != nil {
				return err
			}
			change, err := plan(planning, r, client, before)
			if err != nil {
				return err
			}
			if err := r.prepareUndo(planning, client, change); err != nil {
				return err
			}
			return r.confirmAndApply(cmd.Context(), client, approval, before, change)
		})
	}
	return s.BindClient(cmd)
}

// endsTimeout limits the wait for an offline partition, which must not prevent a deletion.
const endsTimeout = 5 * time.Second

// prepareUndo sets the undo command, and notes what that cannot restore.
func (r request) prepareUndo(ctx context.Context, client *kgo.Client, change *Change) error {
	var existing kadm.TopicsSet
	for _, o := range change.Offsets {
		if o.From != nil {
			existing.Add(o.Topic, o.Partition)
		}
	}
	switch {
	case len(existing) == 0:
	case r.kind == shareGroups:
		change.Notes = append(change.Notes, "The queue forgets the acknowledgements, delivery counts and pending dead letters "+
			"from these start offsets on. Undoing the change restores only the offsets.")
	default:
		committed, err := kadm.NewClient(client).FetchOffsets(ctx, change.Group)
		if err != nil {
			return fmt.Errorf("read the offsets of group %q: %w\nFor the cause, run: %s", change.Group, err, r.Suggest("status"))
		}
		change.noteMetadata(committed)
	}
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	ends, _ := session.ListOffsets(ctx, client, existing, session.LogEnd) // Without the ends, the offsets stay as they are.
	change.limitUndo(ends)
	if flags := change.undoFlags(); len(flags) > 0 {
		change.Undo = r.SuggestOn(r.kind.command, "reset", change.Group, flags...)
	}
	return nil
}

// confirmAndApply prints the undo command even if the change fails, because a part of it may have taken effect.
func (r request) confirmAndApply(ctx context.Context, client *kgo.Client, approval session.Approval, before stored, change *Change) error {
	if r.format == "" || approval.DryRun {
		err := r.format.Print(r.Out, change, func(w io.Writer) {
			if change.render(w); approval.DryRun {
				fmt.Fprintln(w, "\nThis is a dry run. Nothing was changed.")
			}
		})
		if err != nil || approval.DryRun {
			return err
		}
	}
	do, done := change.Action.verbs()
	if err := approval.Await(ctx, r.Session, do+" "+change.summary()+"?"); err != nil {
		return err
	}
	ctx, cancel := r.WithTimeout(ctx)
	defer cancel()
	if !approval.Yes {
		if current, err := r.readEmpty(ctx, client); err != nil {
			return err
		} else if !current.sameOffsets(before) {
			return errors.New("the group's offsets have moved since they were shown, so nothing was changed; run the command again")
		}
	}
	err := session.AwaitCoordinator(ctx, func() error { return r.apply(ctx, kadm.NewClient(client), change) })
	if change.Applied = err == nil; err != nil {
		err = r.explainFailure(ctx, client, change.Action, err)
	}
	return cmp.Or(err, r.format.Print(r.Out, change, func(w io.Writer) {
		if change.Applied {
			fmt.Fprintf(w, "\n%s %s.\n", done, change.summary())
		}
	}))
}

// maxOffsetBytes bounds the record of an offset apart from its group's id: the topic's name, the owner and the fixed fields.
const maxOffsetBytes = 512

// apply sends 1 request, unless that would exceed the coordinator's limit, at about 16,000 partitions.
func (r request) apply(ctx context.Context, admin *kadm.Client, change *Change) error {
	if change.Action == DeleteGroup {
		_, err := admin.DeleteGroup(ctx, change.Group)
		return err
	}
	perRequest := group.MaxChangeBytes / (maxOffsetBytes + len(change.Group))
	if r.kind == shareGroups && change.Action == DeleteOffsets {
		perRequest = len(change.Offsets) // The request names only the topics.
	}
	for chunk := range slices.Chunk(change.Offsets, perRequest) {
		var targets kadm.Offsets
		for _, o := range chunk {
			targets.AddOffset(o.Topic, o.Partition, ptr.Deref(o.To, noOffset), -1)
		}
		if err := r.send(ctx, admin, change, targets); err != nil {
			return err
		}
	}
	return nil
}

// topicError is a coordinator's error for one topic.
type topicError struct {
	topic string
	error
}

func (e topicError) Unwrap() error { return e.error }

// send returns the request's error, or else that of a topic.
func (r request) send(ctx context.Context, admin *kadm.Client, change *Change, targets kadm.Offsets) (failed error) {
	note := func(topic string, _ int32, err error) { failed = topicError{topic, err} }
	switch name := change.Group; {
	case r.kind == consumerGroups && change.Action == ResetOffsets:
		results, err := admin.CommitOffsets(ctx, name, targets)
		results.EachError(func(o kadm.OffsetResponse) { note(o.Topic, o.Partition, o.Err) })
		return cmp.Or(err, failed)
	case r.kind == consumerGroups:
		results, err := admin.DeleteOffsets(ctx, name, targets.TopicsSet())
		results.EachError(note)
		return cmp.Or(err, failed)
	case change.Action == ResetOffsets:
		results, err := admin.AlterShareGroupOffsets(ctx, name, targets)
		results.EachError(note)
		return cmp.Or(err, failed)
	default:
		results, err := admin.DeleteShareGroupOffsets(ctx, name, targets.TopicsSet().Topics()...)
		results.EachError(func(topic string, err error) { note(topic, 0, err) })
		return cmp.Or(err, failed)
	}
}

// memberErrors reject a change of a group that a consumer has joined in the meantime.
var memberErrors = []error{kerr.NonEmptyGroup, kerr.UnknownMemberID, kerr.GroupSubscribedToTopic, kerr.RebalanceInProgress}

func (r request) explainFailure(ctx context.Context, client *kgo.Client, action Action, err error) error {
	name := r.names[0]
	of, hasTopic := errors.AsType[topicError](err)
	switch denied := session.DeniedResource(err); {
	case denied == hwv1alpha1.ResourceGroup && action == ResetOffsets:
		return r.cluster.MissingACL(hwv1alpha1.OperationRead, denied, name)
	case denied == hwv1alpha1.ResourceGroup:
		return r.cluster.MissingACL(hwv1alpha1.OperationDelete, denied, name)
	case denied == hwv1alpha1.ResourceTopic && hasTopic:
		return fmt.Errorf("%w\nThe offsets of other topics may have changed", r.cluster.MissingACL(hwv1alpha1.OperationRead, denied, of.topic))
	case slices.ContainsFunc(memberErrors, func(code error) bool { return errors.Is(err, code) }):
		if _, joined := r.readEmpty(ctx, client); joined != nil {
			return joined
		}
	}
	return fmt.Errorf("change group %q: %w\nThe change may have taken effect, in whole or in part. To check, run: %s", name, err, r.Suggest(r.kind.command, name))
}
