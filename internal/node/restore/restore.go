// Package restore feeds the metadata in a backup to the active controller: all of it for a new cluster, or one topic.
// It also undoes the deletion of a topic whose replicas are kept.
package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

const (
	// pollInterval is for conditions that cost no request, and retryInterval for failures.
	pollInterval  = 100 * time.Millisecond
	retryInterval = 5 * time.Second
	// stepTimeout covers a download and an upload of the largest snapshot.
	stepTimeout = 5 * time.Minute
)

// Voter is this node's part in the metadata quorum.
type Voter interface {
	ControllerActive() bool
	CommittedImage() *metadata.Image
	DecidedImage() *metadata.Image
	Restore(*controller.Backup) error
}

// Options are the dependencies of an Importer.
type Options struct {
	Logger *slog.Logger
	Voter  Voter
	// Brokers is how many must be unfenced.
	Brokers int
	// AtMs selects a restore point of the source. 0 selects its current backup.
	AtMs int64
	// NowMs reads the wall clock.
	NowMs func() int64
	// Source is only read. Own is written only after Claim has returned nil.
	Own, Source objstore.Store
	Claim       func(context.Context) *nodeapi.TieringProblem
	// RecordLoss returns once the controller has committed a loss.
	RecordLoss func(context.Context, marks.Loss) error
}

// An Importer runs on every voter, and acts while that is the active controller.
type Importer struct {
	options Options
	backup  *controller.Backup // nil unless this voter is importing
	problem atomic.Pointer[nodeapi.TieringProblem]
}

// New returns an importer that does nothing until Run.
func New(o Options) *Importer { return &Importer{options: o} }

// Problem returns why this voter, as the active controller, cannot import the metadata. It is safe for concurrent use.
func (i *Importer) Problem() *nodeapi.TieringProblem { return i.problem.Load() }

// Run returns when the import is committed and its copy of the backup is deleted, or when ctx ends.
func (i *Importer) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var pause time.Duration
		if _, done := marks.Imported(i.options.Voter.CommittedImage()); !done {
			var problem *nodeapi.TieringProblem
			pause, problem = i.step(ctx)
			i.report(ctx, problem)
		} else if pause = retryInterval; i.cleanUp(ctx) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (i *Importer) report(ctx context.Context, problem *nodeapi.TieringProblem) {
	if ctx.Err() != nil { // The shutdown is no problem of the store.
		return
	}
	if before := i.problem.Swap(problem); problem != nil && (before == nil || before.Reason != problem.Reason) {
		i.options.Logger.Warn("the metadata is not restored", "reason", problem.Reason, "message", problem.Message)
	}
}

// step appends at most 1 batch, and only once the previous one is committed.
func (i *Importer) step(ctx context.Context) (pause time.Duration, problem *nodeapi.TieringProblem) {
	voter := i.options.Voter
	if !voter.ControllerActive() {
		i.backup = nil
		return pollInterval, nil
	}
	image := voter.DecidedImage()
	progress, started := marks.RestoreStarted(image)
	if committed, _ := marks.RestoreStarted(voter.CommittedImage()); committed != progress {
		return pollInterval, nil
	}
	if err := controller.CheckRestore(image, i.options.Brokers); err != nil {
		return pollInterval, problemOf(err)
	}
	if i.backup == nil || started && i.backup.Source() != progress.Source {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		if started {
			i.backup, problem = i.resume(ctx, progress.Source)
		} else {
			i.backup, problem = i.begin(ctx)
		}
		if problem != nil {
			return retryInterval, problem
		}
	}
	switch err := voter.Restore(i.backup); {
	case err == nil:
		return 0, nil
	case errors.Is(err, controller.ErrRestoreOutdated):
		return pollInterval, nil
	default:
		return retryInterval, problemOf(err)
	}
}

// begin chooses the source's metadata, and copies it before any record refers to it, because a live source prunes it.
func (i *Importer) begin(ctx context.Context) (*controller.Backup, *nodeapi.TieringProblem) {
	if problem := i.options.Claim(ctx); problem != nil {
		return nil, problem
	}
	chosen, err := i.choose(ctx)
	var later points.MetadataBackup
	if err == nil {
		later, err = chosen.newestMetadata(ctx, i.options.Source)
	}
	if err != nil {
		return nil, problemOf(fmt.Errorf("the source of the restore: %w", err))
	}
	chosen.source.StartedAtMs = i.options.NowMs()
	chosen.source.Deleted = chosen.deletions()
	chosen.Outdated = chosen.Outdated || later.Outdated
	copies := []points.MetadataBackup{chosen.MetadataBackup}
	if later.AtMs > chosen.AtMs {
		chosen.source.AccessOffset, _ = later.Image.Position()
		chosen.source.AccessAtMs = later.AtMs
		copies = append(copies, later)
	}
	backup, problem := validate(chosen.MetadataBackup, later, chosen.source)
	if problem != nil {
		return nil, problem
	}
	if err := i.recordLosses(ctx, chosen); err != nil {
		return nil, problemOf(err)
	}
	for _, b := range copies {
		if err := points.Pin(ctx, i.options.Own, b); err != nil {
			return nil, problemOf(err)
		}
	}
	return backup, nil
}

func (i *Importer) choose(ctx context.Context) (state, error) {
	if i.options.AtMs == 0 {
		chosen, err := currentState(ctx, i.options.Source)
		if errors.Is(err, points.ErrNoBackup) {
			err = fmt.Errorf("%w; restore.from must name the prefix of a cluster with a backup", err)
		}
		return chosen, err
	}
	return stateAt(ctx, i.options.Source, i.options.AtMs)
}

// resume loads the backup with which an earlier controller began.
func (i *Importer) resume(ctx context.Context, source marks.RestoreSource) (*controller.Backup, *nodeapi.TieringProblem) {
	stored, err := i.pinned(ctx, source.ClusterID, source.Offset, source.AtMs)
	var later points.MetadataBackup
	if err == nil && source.AccessAtMs != 0 {
		later, err = i.pinned(ctx, source.ClusterID, source.AccessOffset, source.AccessAtMs)
	}
	if err != nil {
		return nil, problemOf(fmt.Errorf("the backup with which the restore began: %w", err))
	}
	return validate(stored, later, source)
}

// pinned returns this cluster's copy of a backup, or else the source's original.
func (i *Importer) pinned(ctx context.Context, clusterID string, offset ident.Offset, atMs int64) (points.MetadataBackup, error) {
	stored, err := points.Pinned(ctx, i.options.Own, offset, atMs)
	if errors.Is(err, points.ErrNoBackup) {
		stored, err = points.MetadataAt(ctx, i.options.Source, offset, atMs)
	}
	if err == nil && stored.ClusterID.String() != clusterID {
		err = fmt.Errorf("%w: it is now of cluster %s instead of %s", points.ErrNoBackup, stored.ClusterID, clusterID)
	}
	return stored, err
}

// validate ignores later unless the source names it.
func validate(stored, later points.MetadataBackup, source marks.RestoreSource) (*controller.Backup, *nodeapi.TieringProblem) {
	var backup *controller.Backup
	var err error
	if source.AccessAtMs != 0 {
		stored.Image, err = limitAccess(stored.Image, later.Image)
	}
	if err == nil {
		backup, err = controller.NewBackup(stored.Image, stored.ClusterID.String(), stored.AtMs)
	}
	if err != nil {
		return nil, &nodeapi.TieringProblem{Reason: nodeapi.BackupInvalid, Message: "the source's metadata cannot be restored: " + err.Error()}
	}
	return backup.WithSource(source), nil
}

// cleanUp reports whether the copies of the backup are deleted. Every voter does it, since the one that finished may have crashed.
func (i *Importer) cleanUp(ctx context.Context) bool {
	i.backup = nil
	i.problem.Store(nil)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if i.options.Claim(ctx) != nil {
		return false
	}
	err := points.Unpin(ctx, i.options.Own)
	return err == nil || errors.Is(err, objstore.ErrDenied) // A write-once bucket keeps them.
}

func problemOf(err error) *nodeapi.TieringProblem {
	reason := nodeapi.StoreUnreachable
	switch {
	case errors.Is(err, errWaiting):
		reason = nodeapi.Pending
	case errors.Is(err, controller.ErrClusterNotEmpty):
		reason = nodeapi.ClusterNotEmpty
	case errors.Is(err, controller.ErrTooFewBrokers):
		reason = nodeapi.WaitingForBrokers
	case errors.Is(err, controller.ErrBackupTooLarge), errors.Is(err, points.ErrNoBackup),
		errors.Is(err, layout.ErrInvalid):
		reason = nodeapi.BackupInvalid
	case errors.Is(err, points.ErrNotInBackup):
		reason = nodeapi.NotInBackup
	case errors.Is(err, controller.ErrTopicMismatch):
		reason = nodeapi.TopicMismatch
	case errors.Is(err, objstore.ErrDenied):
		reason = nodeapi.AccessDenied
	}
	return &nodeapi.TieringProblem{Reason: reason, Message: err.Error()}
}
