package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// maxErasures is the schema's limit on backup.erase.
const maxErasures = 32

// Erasure is the output of erase.
type Erasure struct {
	Topic  string    `json:"topic"`
	Before time.Time `json:"before"`
	// Points has the times of the restore points that had the topic, or whose topics cannot be read.
	Points []time.Time `json:"points"`
	// Deleted counts the deleted topics of that name whose replicas the brokers kept.
	Deleted int `json:"deleted,omitempty"`
	// TopicExists is set if the cluster still has a topic of that name.
	TopicExists bool `json:"topicExists"`
	// Erased is set once no selected restore point offers the topic. It is false for a dry run.
	Erased bool `json:"erased"`
	// Retained is why the records may stay in the bucket after the brokers have deleted their objects.
	Retained string `json:"retained,omitempty"`

	// premature is set if Before is so far ahead that the operator does not apply it yet.
	premature bool
}

type eraseOptions struct {
	topic       string
	before      moment
	yes, dryRun bool
	// image reads the cluster's metadata.
	image func(context.Context) (*metadata.Image, error)
}

func eraseCommand(s *session.Session) *cobra.Command {
	var r request
	var o eraseOptions
	cmd := &cobra.Command{
		Use:   "erase REPLICASET TOPIC",
		Short: "Remove a topic from the restore points, permanently",
		Long: `Remove a Kafka topic from the restore points, by adding it to spec.tieredStorage.backup.erase, and wait until none offers it.
The brokers also delete the replicas that they keep of a deleted topic with that name.
This cannot be undone. The brokers delete the objects later, with the periodic sweeps.

The exit code is 4 if the store keeps deleted objects, as with versioning, Object Lock or soft delete, or if that is unknown.

It changes neither the topic nor its current backup, so delete the topic or its records first.`,
		Example: fmt.Sprintf(`  %[1]s backup erase logs customers --dry-run
  %[1]s backup erase logs customers --before 2026-01-31T12:00:00Z`, s.Program),
		Args: cobra.ExactArgs(2), ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.topic = args[1]
			o.image = func(ctx context.Context) (*metadata.Image, error) { return readImage(ctx, s, r.rs) }
			return withGraceRemedy(r.run(cmd.Context(), s, args[0], func() error { return r.erase(cmd.Context(), o, time.Now()) }))
		},
	}
	cmd.Flags().Var(&o.before, "before", "erase the topic only from the restore points up to this time (default: from all)")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "erase without asking for confirmation")
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "count the restore points and change nothing")
	utilruntime.Must(cmd.RegisterFlagCompletionFunc("before", cobra.NoFileCompletions))
	r.addFlags(cmd)
	return s.Bind(cmd)
}

// withGraceRemedy explains how a cluster without a backup, whose spec cannot have an erasure, removes deleted replicas.
func withGraceRemedy(err error) error {
	if !errors.Is(err, errBucketUnset) && !errors.Is(err, errBackupUnset) {
		return err
	}
	return fmt.Errorf(`%w, or set %s to "0" in spec.config, which permanently deletes the replicas of all deleted topics`,
		err, brokerconfig.DeletionGrace)
}

func (r *request) erase(ctx context.Context, o eraseOptions, now time.Time) error {
	if o.topic == "" || strings.HasPrefix(o.topic, "__") {
		return session.Usagef("cannot erase %q; name a Kafka topic that is not internal", o.topic)
	}
	if err := r.obstacle(r.rs); err != nil {
		return err
	}
	e, affected, err := planErasure(ctx, r.backup, o, now)
	if err != nil {
		return err
	}
	e.Retained = r.retention(ctx)
	if o.dryRun {
		return r.format.Print(r.Out, e, e.writePlan)
	} else if e.Erased = len(affected)+e.Deleted == 0; e.Erased {
		return r.finishErasure(e, e.writePlan)
	}
	e.writePlan(r.ErrOut)
	if !o.yes && !session.Confirm(ctx, r.In, r.ErrOut, fmt.Sprintf("Erase %s permanently? Type yes to continue: ", session.Text(e.Topic))) {
		return errors.New("the erasure was not confirmed, and nothing was changed; type yes at the prompt, or pass --yes in a script")
	}
	if err := r.change(ctx, func(spec *hwv1alpha1.BackupSpec) error { return addErasure(spec, e) }); err != nil {
		return err
	}
	if err := r.await(ctx, "the erasure", func(ctx context.Context, rs *resolved.ReplicaSet) (bool, error) {
		if len(affected) > 0 {
			if done, err := r.erased(ctx, rs, e, affected[len(affected)-1]); !done || e.Deleted == 0 {
				return done, err
			}
		}
		image, err := o.image(ctx)
		return err == nil && len(e.covered(deletedtopic.Named(image, e.Topic))) == 0, err
	}); err != nil {
		return err
	}
	if err := r.checkErased(ctx, e, o.before.IsZero() && !e.TopicExists); err != nil {
		return err
	}
	e.Erased = true
	return r.finishErasure(e, func(w io.Writer) {
		from := session.Count(len(e.Points), "restore point")
		if e.Deleted > 0 {
			from += " and from the brokers"
		}
		if e.Retained == "" {
			fmt.Fprintf(w, "Erased %s from %s. The next sweeps delete its objects.\n", session.Text(e.Topic), from)
			return
		}
		fmt.Fprintf(w, "Removed %s from %s, but its records are not gone.\n", session.Text(e.Topic), from)
		session.Section(w, "Problems", []string{e.Retained})
	})
}

// finishErasure prints the result, and returns session.ErrProblem unless the records will leave the bucket.
func (r *request) finishErasure(e Erasure, write func(io.Writer)) error {
	if err := r.format.Print(r.Out, e, write); err != nil || e.Retained == "" {
		return err
	}
	return session.ErrProblem
}

// retention returns Erasure.Retained.
func (r *request) retention(ctx context.Context) string {
	switch d, err := r.deletion(ctx); {
	case err != nil:
		return fmt.Sprintf("It is unknown whether the store keeps deleted objects (%v). Check the bucket's versioning, lock and soft delete.", err)
	case len(d.KeptBy) > 0:
		return fmt.Sprintf("The store keeps deleted objects, because of %s. Anyone with access to the bucket can recover the records "+
			"until they expire there, or you purge the deleted objects under the cluster's prefix.", strings.Join(d.KeptBy, " and "))
	}
	return ""
}

// checkErased reads the selected points again, or all of them, including those that were added meanwhile.
func (r *request) checkErased(ctx context.Context, e Erasure, everywhere bool) error {
	all, err := listPoints(ctx, r.backup)
	if err != nil && !errors.Is(err, errNoBackup) {
		return err
	}
	if !everywhere {
		all.Points = erasable(all.Points, e.Before)
	}
	contents, err := history(ctx, r.backup, all.Points, e.Topic)
	if err != nil {
		return err
	}
	contents = slices.DeleteFunc(contents, func(c nodeapi.RestorePointContent) bool { return !offers(c, e.Topic) })
	if len(contents) > 0 {
		return fmt.Errorf("topic %s is still in %s, such as that of %s; check the brokers' clocks, and run the command again",
			e.Topic, session.Count(len(contents), "restore point"), stamp(timeOf(contents[0].AtMs)))
	}
	return nil
}

// planErasure also returns the points that still have the topic, or may have it.
func planErasure(ctx context.Context, r reader, o eraseOptions, now time.Time) (e Erasure, affected []nodeapi.RestorePoint, _ error) {
	all, err := listPoints(ctx, r)
	if err != nil && !errors.Is(err, errNoBackup) {
		return e, nil, err
	}
	image, err := o.image(ctx)
	if err != nil {
		return e, nil, err
	}
	deleted := deletedtopic.Named(image, o.topic)
	// The default covers a point that is being created, and all that is listed even if this machine's clock is behind.
	e = Erasure{Topic: o.topic, Before: timeOf(max(now.Add(time.Second).UnixMilli(), covering(all.Points, deleted))), Points: []time.Time{}}
	if o.before.After(e.Before) {
		return e, nil, session.Usagef("--before=%s is in the future; omit it to erase the topic from all restore points", stamp(o.before.Time))
	} else if !o.before.IsZero() {
		e.Before = timeOf(o.before.UnixMilli())
	}
	selected, deleted := erasable(all.Points, e.Before), e.covered(deleted)
	if len(deleted) == 0 && len(all.Points) == 0 {
		return e, nil, fmt.Errorf("the backup has no restore points, and the brokers keep no topic %q that was deleted up to %s; "+
			"backup list shows the deleted topics", o.topic, stamp(e.Before))
	}
	if _, err := choose(all.Points, e.Before); err != nil && len(selected)+len(deleted) == 0 {
		return e, nil, err
	}
	if !o.before.IsZero() { // The next point may have been begun by then, and is not in the preview.
		e.Before = timeOf(covering(selected, deleted))
	}
	e.premature = e.Before.Sub(now) > apiview.MaxRequestLead
	contents, err := history(ctx, r, selected, o.topic)
	if err != nil {
		return e, nil, err
	}
	_, e.TopicExists = image.Topic(o.topic)
	if e.Deleted = len(deleted); e.Deleted == 0 && !slices.ContainsFunc(contents, func(c nodeapi.RestorePointContent) bool { return len(c.Content) > 0 }) {
		return e, nil, unknownTopic(selected, o.topic)
	}
	for _, c := range contents {
		if offers(c, o.topic) || len(c.Content) == 0 {
			affected, e.Points = append(affected, c.RestorePoint), append(e.Points, timeOf(c.AtMs))
		}
	}
	return e, affected, nil
}

// wholeSeconds rounds a time up to one that the spec can have.
func wholeSeconds(ms int64) int64 { return (ms + 999) / 1000 * 1000 }

// erasureTime returns a time with which an erasure selects a point. That is the listed one, unless a clock had dated the
// point ahead and a broker has corrected its beginning. Brokers up to 0.4.0 report no beginning.
func erasureTime(p nodeapi.RestorePoint) int64 {
	if p.BeganAtMs > 0 && p.AtMs-p.BeganAtMs > apiview.MaxRequestLead.Milliseconds() {
		return wholeSeconds(p.BeganAtMs)
	}
	return p.AtMs
}

// erasable returns the points that an erasure with a time selects.
func erasable(all []nodeapi.RestorePoint, before time.Time) []nodeapi.RestorePoint {
	return slices.DeleteFunc(slices.Clone(all), func(p nodeapi.RestorePoint) bool { return erasureTime(p) > before.UnixMilli() })
}

// covering returns the earliest time of an erasure that covers the points and the deletions.
func covering(points []nodeapi.RestorePoint, deleted []deletedtopic.Topic) (atMs int64) {
	for _, p := range points {
		atMs = max(atMs, erasureTime(p))
	}
	for _, t := range deleted {
		atMs = max(atMs, wholeSeconds(t.DeletedAtMs))
	}
	return atMs
}

// covered returns the topics that were deleted up to the erasure's time.
func (e Erasure) covered(deleted []deletedtopic.Topic) []deletedtopic.Topic {
	return slices.DeleteFunc(slices.Clone(deleted), func(t deletedtopic.Topic) bool { return t.DeletedAtMs > e.Before.UnixMilli() })
}

func (e Erasure) writePlan(w io.Writer) {
	session.Field(w, "Topic", e.Topic)
	if e.Deleted > 0 {
		session.Field(w, "Replicas", "of "+session.Count(e.Deleted, "deleted topic")+" of that name")
	}
	if n := len(e.Points); n == 0 && e.Deleted > 0 {
		session.Field(w, "Kept in", "no restore point")
	} else if n == 0 {
		session.Field(w, "Kept in", "no restore point up to "+stamp(e.Before)+"; it is already removed from them")
	} else {
		session.Field(w, "Kept in", fmt.Sprintf("%s, from %s to %s", session.Count(n, "restore point"), stamp(e.Points[0]), stamp(e.Points[n-1])))
	}
	var warnings []string
	if e.TopicExists {
		warnings = append(warnings, "The topic still exists, so the current backup and later restore points will have its records. "+
			"Delete the topic or all of its records first, and wait until the recovery point is later than that. "+
			"Deleted records stay in the bucket while they share an object with later ones.")
	}
	if e.premature {
		warnings = append(warnings, "A restore point or the deletion is dated "+stamp(e.Before)+", which is in the future. "+
			"Unless this machine's clock is behind, the erasure waits for that time; correct the brokers' clocks, and run the command again.")
	}
	if e.Retained != "" {
		warnings = append(warnings, e.Retained)
	}
	session.Section(w, "Warnings", warnings)
}

// addErasure never narrows an entry, which may not have been applied yet, unless the operator ignores its time.
func addErasure(spec *hwv1alpha1.BackupSpec, e Erasure) error {
	if spec.Erase == nil {
		spec.Erase = &[]hwv1alpha1.Erasure{}
	}
	entries := *spec.Erase
	switch i := slices.IndexFunc(entries, func(entry hwv1alpha1.Erasure) bool { return entry.Topic == e.Topic }); {
	case i < 0 && len(entries) >= maxErasures:
		return fmt.Errorf("spec.tieredStorage.backup.erase has its maximum of %d entries; remove those in status.restorePoints.erased", maxErasures)
	case i < 0:
		*spec.Erase = append(entries, hwv1alpha1.Erasure{Topic: e.Topic, Before: metav1.NewTime(e.Before)})
	case entries[i].Before.Time.Before(e.Before), time.Until(entries[i].Before.Time) > apiview.MaxRequestLead:
		entries[i].Before.Time = e.Before
	}
	return nil
}

// erased also reads the newest affected point, so that success does not rest on the status alone.
func (r *request) erased(ctx context.Context, rs *resolved.ReplicaSet, e Erasure, newest nodeapi.RestorePoint) (bool, error) {
	entries, status := rs.Spec.TieredStorage.Backup.Erase, rs.Status.RestorePoints
	switch {
	case entries == nil || !slices.ContainsFunc(*entries, func(entry hwv1alpha1.Erasure) bool {
		return entry.Topic == e.Topic && !entry.Before.Time.Before(e.Before)
	}):
		return false, errors.New("the request was removed from the spec, perhaps by a GitOps tool")
	case rs.Status.ObservedGeneration != rs.Generation || status == nil || !slices.Contains(status.Erased, e.Topic):
		return false, nil
	}
	content, err := describe(ctx, r.backup, newest)
	if errors.Is(err, errRemoved) {
		return true, nil
	}
	return err == nil && !offers(content, e.Topic), err
}
