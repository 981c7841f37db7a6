package restore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const (
	topicPollInterval = 500 * time.Millisecond
	// maxTopicBackoff ends the doubling of the pause after each failed attempt, which downloads the backup's metadata.
	maxTopicBackoff = 5 * time.Minute
	maxProblemBytes = 1024
)

// TopicVoter is the part of a voter that restores single topics.
type TopicVoter interface {
	ControllerActive() bool
	DecidedImage() *metadata.Image
	RestoreTopic(controller.TopicBackup) error
	UndoDeletion(request marks.TopicRestore, id ident.UUID, losses []string) error
}

// TopicOptions are the dependencies of Topics.
type TopicOptions struct {
	Logger    *slog.Logger
	Voter     TopicVoter
	ClusterID ident.UUID
	// IgnoresACLs is set if authorization is off.
	IgnoresACLs bool
	// Open returns a location, which is only read. Empty arguments select the cluster's own. It is nil without a bucket.
	Open func(bucket, prefix string) (objstore.Store, error)
	// NowMs reads the wall clock.
	NowMs func() int64
	// MaxTransactionTimeout returns transaction.max.timeout.ms.
	MaxTransactionTimeout func() time.Duration
}

// Topics begins the restores of single topics that the metadata requests. It runs on every voter, and acts while that
// is the active controller. The partitions' leaders do the rest.
type Topics struct {
	options TopicOptions
	// failed has the last attempt for each new topic's name.
	failed map[string]attempt
}

type attempt struct {
	request marks.TopicRestore
	waits   waits
	backoff time.Duration
	retryAt time.Time
	// open is set if the attempt lacked a denial. A change of the denials ends its pause.
	open *openCopyError
}

// NewTopics returns a value that does nothing until Run.
func NewTopics(o TopicOptions) *Topics { return &Topics{options: o} }

// Run returns when ctx ends.
func (t *Topics) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if request, found := t.next(); found {
			t.try(ctx, request)
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(topicPollInterval):
		}
	}
}

// next returns the request that has been due for longest. A new or changed one precedes all retries.
func (t *Topics) next() (next marks.TopicRestore, found bool) {
	if !t.options.Voter.ControllerActive() {
		t.failed = nil
		return next, false
	}
	image, failed, dueBefore := t.options.Voter.DecidedImage(), map[string]attempt{}, time.Now()
	for _, request := range marks.TopicRestores(image) {
		if _, exists := image.Topic(request.Name); exists || request.Begun() {
			continue
		}
		if last := t.failed[request.Name]; last.request.SameRequest(request) && (last.open == nil || !last.open.outdated(image)) {
			failed[request.Name] = last
		}
		if retryAt := failed[request.Name].retryAt; retryAt.Before(dueBefore) {
			next, found, dueBefore = request, true, retryAt
		}
	}
	t.failed = failed
	return next, found
}

func (t *Topics) try(ctx context.Context, request marks.TopicRestore) {
	step, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	last := t.failed[request.Name]
	err := t.begin(step, request, &last.waits)
	// Even a success pauses, because its batch can be lost.
	backoff := min(max(2*last.backoff, time.Second), maxTopicBackoff)
	if errors.Is(err, errWaiting) {
		backoff = topicPollInterval
	}
	open, _ := errors.AsType[*openCopyError](err)
	t.failed[request.Name] = attempt{request, last.waits, backoff, time.Now().Add(backoff), open}
	if err == nil || errors.Is(err, controller.ErrRestoreOutdated) || ctx.Err() != nil {
		return
	}
	problem := problemOf(err)
	if problem.Reason == nodeapi.StoreUnreachable && request.Problem.Reason == problem.Reason {
		return // Its message varies.
	}
	reported := marks.RestoreProblem{Reason: problem.Reason, Message: fmt.Sprintf("%.*s", maxProblemBytes, problem.Message)}
	if reported != request.Problem {
		t.options.Logger.Warn("the topic is not restored", "topic", request.Name, "reason", reported.Reason, "error", err)
		request.Problem = reported
		_ = t.options.Voter.RestoreTopic(controller.TopicBackup{Request: request}) // The next attempt reports it again.
	}
}

// begin creates the topic of a request from the most complete source.
func (t *Topics) begin(ctx context.Context, request marks.TopicRestore, w *waits) error {
	image := t.options.Voter.DecidedImage()
	if deleted, found := deletedtopic.Select(image, request.TopicSource); found {
		return t.undo(ctx, image, request, deleted, w)
	}
	if t.options.Open == nil {
		return fmt.Errorf("%w: the brokers keep no such deleted topic %s, and the cluster has no bucket", points.ErrNotInBackup, request.Topic)
	}
	backup, err := t.find(ctx, image, request)
	if err != nil {
		return err
	}
	return t.options.Voter.RestoreTopic(backup)
}

// errIncomplete is a mismatch, whose message a tenant may read: the topic is its own, and its spec has the remedy.
var errIncomplete = fmt.Errorf("%w: the backup is incomplete", controller.ErrTopicMismatch)

// find locates the topic of a request in the backup.
func (t *Topics) find(ctx context.Context, image *metadata.Image, request marks.TopicRestore) (controller.TopicBackup, error) {
	if !marks.MayRestore(image, request.Tenant, request.Topic) {
		return controller.TopicBackup{}, fmt.Errorf("%w: topic %s lacks this namespace's prefix", points.ErrNotInBackup, request.Topic)
	}
	store, err := t.options.Open(request.Bucket, request.Prefix)
	if err != nil {
		return controller.TopicBackup{}, fmt.Errorf("%w: %w", points.ErrNotInBackup, err)
	}
	s, err := stateWith(ctx, store, request.TopicSource)
	if errors.Is(err, points.ErrNoBackup) && request.Prefix != "" {
		err = fmt.Errorf("prefix %s: %w; check restore.from", request.Prefix, err)
	}
	if err != nil {
		return controller.TopicBackup{}, err
	}
	topic, exists := s.Image.Topic(request.Topic)
	when := "the current backup"
	if s.source.Point != "" {
		when = "the restore point of " + points.FormatTime(s.source.PointAtMs)
	}
	switch {
	case request.Tenant != "" && (!exists || !marks.MayRestore(s.Image, request.Tenant, request.Topic)):
		// The message must not depend on whether or when another namespace had that topic.
		return controller.TopicBackup{}, fmt.Errorf("%w: this namespace had no topic %s at that time; check restore.topic and restore.at",
			points.ErrNotInBackup, request.Topic)
	case slices.Contains(s.erased, request.Topic):
		return controller.TopicBackup{}, fmt.Errorf("%w: topic %s was erased from %s", points.ErrNotInBackup, request.Topic, when)
	case !exists:
		return controller.TopicBackup{}, fmt.Errorf("%w: %s has no topic %s; kubectl highwater backup list shows what can be restored",
			points.ErrNotInBackup, when, request.Topic)
	}
	// The topic would never leave its recovery, and every later restore point would omit it.
	if omitted, err := s.partitions.Omitted(ctx, topic); err != nil {
		return controller.TopicBackup{}, err
	} else if len(omitted) > 0 && !topicconfig.IsTrue(request.Configs[topicconfig.UncleanLeaderElectionEnable]) {
		return controller.TopicBackup{}, fmt.Errorf("%w: %s omits %s of topic %s; select another with restore.at, or set uncleanLeaderElection to accept the loss",
			errIncomplete, when, deletedtopic.List("partition", omitted), topic.Name)
	}
	foreign, err := t.foreignACLs(ctx, store, s, request.TopicSource)
	if err != nil {
		return controller.TopicBackup{}, err
	}
	if err := t.checkDenials(topic.Name, request, foreign...); err != nil {
		return controller.TopicBackup{}, err
	}
	origin := marks.Origin{
		Requester: request.Requester, Bucket: request.Bucket, Prefix: request.Prefix, Source: s.source,
		Topic: topic.Name, TopicID: topic.ID, Partitions: int32(topic.NumPartitions()),
	}
	origin.Source.StartedAtMs = t.options.NowMs()
	_, live := image.TopicByID(topic.ID)
	origin.Deleted = !live && request.AtMs == 0 && request.Bucket == "" && request.Prefix == ""
	if offsets, found := s.Image.Topic(coordinatortopic.Offsets); found {
		origin.OffsetsID, origin.OffsetsPartitions = offsets.ID, int32(offsets.NumPartitions())
	}
	losses, err := s.holesOf(ctx, topic)
	return controller.TopicBackup{Request: request, Image: s.Image, Origin: origin, Losses: losses}, err
}

// stateWith returns the state that a request selects. Without a time, that is the current backup if no restore point
// has the topic, or if it has the topic and no more points are created.
func stateWith(ctx context.Context, store objstore.Store, source marks.TopicSource) (state, error) {
	if source.AtMs != 0 {
		return stateAt(ctx, store, source.AtMs)
	}
	catalog, err := points.Load(ctx, store)
	if err != nil {
		return state{}, err
	}
	if catalog.Stopped {
		current, err := currentState(ctx, store)
		if err != nil {
			return state{}, err
		}
		// Without a backup, the metadata in the bucket is older than the points.
		offered := catalog.Offered()
		isNewer := len(offered) == 0 || current.AtMs > offered[len(offered)-1].AtMs
		if _, exists := current.Image.Topic(source.Topic); exists && isNewer {
			return current, nil
		}
	}
	point, err := catalog.LastWith(ctx, store, source.Topic)
	if errors.Is(err, points.ErrNotInBackup) {
		return currentState(ctx, store)
	} else if err != nil {
		return state{}, err
	}
	return stateOf(ctx, store, catalog, point)
}

// holesOf returns what a topic lacks from an earlier restore.
func (s state) holesOf(ctx context.Context, topic *metadata.Topic) (holes []marks.Loss, err error) {
	for _, loss := range marks.Losses(s.Image) {
		if loss.Topic != topic.ID {
			continue
		}
		if remains, err := s.holeRemains(ctx, loss); err != nil {
			return nil, err
		} else if remains {
			holes = append(holes, loss)
		}
	}
	return holes, nil
}
