package tiering

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/tier/archive"
	"github.com/highwater-io/highwater/internal/tier/objstore"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ownerKey holds the id of the cluster that may write under a prefix.
const ownerKey = "cluster-id"

// Claim makes an unused prefix this cluster's. It returns nil if the cluster owns it, and the store honours create-if-absent.
func Claim(ctx context.Context, store objstore.Store, cluster ident.UUID) *nodeapi.TieringProblem {
	if problem := checkOwner(ctx, store, cluster); problem != nil {
		return problem
	}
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
			"the prefix belongs to cluster %q, and this is %s; use another prefix, and name that one as the source if you want to restore it", owner, cluster)}
	}
	return nil
}

func readOwner(ctx context.Context, store objstore.Store) (string, error) {
	body, err := store.Get(ctx, ownerKey, 0, -1)
	if err != nil {
		return "", err
	}
	defer body.Close()
	id, err := io.ReadAll(io.LimitReader(body, 32))
	return strings.TrimSpace(string(id)), err
}

func problemOf(err error) *nodeapi.TieringProblem { return new(archive.Classify(err)) }
