package tiering

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/lineage"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ownerKey holds the id of the cluster that may write under a prefix.
const ownerKey = "cluster-id"

// checkInterval follows a successful check of the bucket, and recheckInterval one that has failed.
const checkInterval, recheckInterval = 30 * time.Second, 2 * time.Second

// Claim makes an unused prefix this cluster's. It returns nil if the cluster owns it, and the store honours create-if-absent.
func Claim(ctx context.Context, store objstore.Store, cluster ident.UUID) *nodeapi.TieringProblem {
	if problem := checkOwner(ctx, store, cluster); problem != nil {
		return problem
	}
	return probe(ctx, store, cluster)
}

func probe(ctx context.Context, store objstore.Store, cluster ident.UUID) *nodeapi.TieringProblem {
	// This also shows that the credentials allow writes. If it does overwrite the object, the content stays the same.
	switch err := store.Create(ctx, ownerKey, []byte(cluster.String())); {
	case err == nil:
		return &nodeapi.TieringProblem{Reason: nodeapi.ConditionalWritesIgnored,
			Message: "the store has overwritten an object despite create-if-absent, so it cannot fence a deposed leader; upgrade it, or use another"}
	case !errors.Is(err, objstore.ErrExists):
		return problemOf(err)
	}
	return nil
}

func checkOwner(ctx context.Context, store objstore.Store, cluster ident.UUID) *nodeapi.TieringProblem {
	owner, err := readOwner(ctx, store)
	if errors.Is(err, objstore.ErrNotFound) {
		var dirs []string
		if dirs, err = store.Dirs(ctx, ""); err != nil {
			return problemOf(err)
		}
		// Without this check, the topics of a cluster whose object was removed would be taken for deleted ones.
		if !slices.Contains(dirs, "topics") && !slices.Contains(dirs, "metadata") {
			if err := store.Create(ctx, ownerKey, []byte(cluster.String())); err != nil && !errors.Is(err, objstore.ErrExists) {
				return problemOf(err)
			}
		}
		owner, err = readOwner(ctx, store)
	}
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return &nodeapi.TieringProblem{Reason: nodeapi.ForeignBucket, Message: fmt.Sprintf(
			"the prefix has topics/ or metadata/ but no object %s; use another prefix, or write %s to that object if they are this cluster's", ownerKey, cluster)}
	case err != nil:
		return problemOf(err)
	case owner != cluster.String():
		return &nodeapi.TieringProblem{Reason: nodeapi.ForeignBucket, Message: fmt.Sprintf(
			"the prefix belongs to cluster %q, and this is %q; use another prefix, "+
				"or restore that cluster into a new ReplicaSet that has another prefix, and this one in restore.from", owner, cluster.String())}
	}
	return nil
}

func readOwner(ctx context.Context, store objstore.Store) (string, error) {
	owner, err := objstore.Read(ctx, store, ownerKey, 32)
	return strings.TrimSpace(string(owner)), err
}

func problemOf(err error) *nodeapi.TieringProblem {
	if ahead, ok := errors.AsType[*lineage.AheadError](err); ok {
		return &nodeapi.TieringProblem{Reason: nodeapi.BucketAhead, Message: ahead.Error()}
	}
	if errors.Is(err, objstore.ErrCreateUnsupported) {
		return &nodeapi.TieringProblem{Reason: nodeapi.ConditionalWritesIgnored,
			Message: err.Error() + "; it cannot fence a deposed leader, so upgrade it, or use another"}
	}
	return new(archive.Classify(err))
}

// logWins is lineage.Options.LogWins. A leader that is held takes over the bucket's records instead.
func (s *Service) logWins(image *metadata.Image, topic *metadata.Topic, state *metadata.Partition) bool {
	policy, tiered := s.policy(image, topic), s.o.Replicas.TopicValues(image, topic.Name).RemoteStorage
	if policy == nil || state.RecoveryState == metadata.Recovering && (tiered || policy.Restore != nil || policy.Undo != nil) {
		return false
	}
	return tiered || policy.Backup
}

// Owned reports whether the prefix is known to be this cluster's. An outage does not change that.
func (s *Service) Owned() bool { return s.owned.Load() }

// pause returns false if the service has ended.
func (s *Service) pause(d time.Duration) bool {
	select {
	case <-s.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// watchBucket checks the bucket until the service ends.
func (s *Service) watchBucket() {
	for !s.o.hasJoined(s.image.Load().Image) {
		if !s.pause(pollInterval / 20) {
			return
		}
	}
	for claimedAt := (time.Time{}); ; {
		problem := s.checkBucket(&claimedAt)
		if s.ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		previous := s.problem
		s.checked, s.problem = true, problem
		s.mu.Unlock()
		for _, p := range s.all() { // Clients may be waiting for a claim.
			s.poll(p)
		}
		switch {
		case problem != nil && (previous == nil || previous.Reason != problem.Reason):
			s.o.Logger.Error("the bucket is not usable", "reason", problem.Reason, "error", problem.Message)
		case problem == nil && previous != nil:
			s.o.Logger.Info("the bucket is usable again")
		}
		// Between full checks, the guard verifies the replicas that have joined their ISR.
		for range checkInterval / recheckInterval {
			if !s.pause(recheckInterval) {
				return
			}
			if problem != nil || s.guard.Check(s.ctx, s.o.isKeeper(s.image.Load().Image)) != nil {
				break
			}
		}
	}
}

// checkBucket updates owned and generation. claimedAt is when the owner's object was written, as of the last check.
func (s *Service) checkBucket(claimedAt *time.Time) *nodeapi.TieringProblem {
	problem := checkOwner(s.ctx, s.unmarked, s.o.ClusterID)
	if problem != nil {
		s.owned.Store(s.owned.Load() && problem.Reason != nodeapi.ForeignBucket)
		return problem
	}
	if err := s.guard.Check(s.ctx, s.o.isKeeper(s.image.Load().Image)); err != nil {
		problem = problemOf(err)
		s.owned.Store(s.owned.Load() && problem.Reason != nodeapi.BucketAhead)
		return problem
	}
	// A store that rejects writes can still serve consumers, for which the archivers must read the manifests.
	problem = probe(s.ctx, s.unmarked, s.o.ClusterID)
	if s.owned.Store(problem == nil || problem.Reason != nodeapi.ConditionalWritesIgnored); problem != nil {
		return problem
	}
	// Any broker may have recreated the object after the prefix was emptied. Archivers would go on reporting what is gone.
	err := s.o.Own.List(s.ctx, ownerKey, func(o objstore.Object) bool {
		if !claimedAt.IsZero() && !claimedAt.Equal(o.Modified) {
			s.o.Logger.Warn("the prefix may have been emptied; reading all manifests again")
			s.generation.Add(1)
			s.keeper.forgetBackup()
			loop.Wake(s.changed)
		}
		*claimedAt = o.Modified
		return false
	})
	if err == nil { // The volume of a broker that uploads nothing ages too.
		err = s.guard.Mark(s.ctx)
	}
	if err != nil {
		return problemOf(err)
	}
	return nil
}
