package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/quorum/controller"
)

// openCopyError means that the restored topic would lack a denial that its source has.
type openCopyError struct {
	source, copied string
	// principals lack the denial. For a tenant, they include only its own.
	principals []string
	// checked has this cluster's denials on both names.
	checked []*access.ACLEntry
}

func (e *openCopyError) Error() string {
	problem := fmt.Sprintf("%v: the ACLs must deny reading topic %s to each principal that is denied its source", controller.ErrTopicMismatch, e.copied)
	if len(e.principals) == 0 {
		return problem + ". The remaining ones are not this namespace's: ask the ReplicaSet's administrator to add that Deny for them"
	}
	return fmt.Sprintf("%s: %s. Add that Deny to the principal's User, whose manifest would remove one that Kafka's tools add; "+
		"use those tools only if it will have no User", problem, nodeapi.JoinRanges(e.principals))
}

func (e *openCopyError) Unwrap() error { return controller.ErrTopicMismatch }

func (e *openCopyError) denialsIn(image *metadata.Image) []*access.ACLEntry {
	return slices.Concat(access.GuardedTopic{Image: image, Name: e.source}.Denials(), access.GuardedTopic{Image: image, Name: e.copied}.Denials())
}

// outdated reports whether the check may pass by now.
func (e *openCopyError) outdated(image *metadata.Image) bool {
	return !slices.EqualFunc(e.checked, e.denialsIn(image), func(a, b *access.ACLEntry) bool { return a.ID == b.ID })
}

// checkDenials keeps a copy as closed as its source. It returns an *openCopyError unless this cluster denies reading the
// requested topic to each principal that it, or one of the foreign images, denies reading the topic source.
func (t *Topics) checkDenials(source string, request marks.TopicRestore, foreign ...*metadata.Image) error {
	if t.options.IgnoresACLs { // It would accept no denial either.
		return nil
	}
	own, copied := t.options.Voter.DecidedImage(), request.Name
	var principals []string
	for _, image := range append(foreign, own) {
		escaping := access.EscapeDenial(access.GuardedTopic{Image: image, Name: source}, access.GuardedTopic{Image: own, Name: copied})
		principals = append(principals, escaping...)
	}
	if len(principals) == 0 {
		return nil
	}
	if request.Tenant != "" {
		backup := marks.BackupOf(own)
		principals = slices.DeleteFunc(principals, func(p string) bool { return !isTenants(backup, request.Tenant, p) })
	}
	slices.Sort(principals)
	err := &openCopyError{source: source, copied: copied, principals: slices.Compact(principals)}
	err.checked = err.denialsIn(own)
	return err
}

// isTenants reports whether a principal has a tenant's prefix, or is one of its ServiceAccounts.
func isTenants(backup marks.Backup, namespace, principal string) bool {
	name := strings.TrimPrefix(principal, "User:")
	return backup.Owns(namespace, strings.TrimPrefix(name, "CN=")) || strings.HasPrefix(name, "system:serviceaccount:"+namespace+":")
}

// foreignACLs returns the images whose denials apply to a topic in another cluster's backup: the selected one and the
// newest, as in the restore of a cluster. In this cluster's own backup, its current ACLs replace the earlier ones.
func (t *Topics) foreignACLs(ctx context.Context, store objstore.Store, s state, source marks.TopicSource) ([]*metadata.Image, error) {
	if s.ClusterID == t.options.ClusterID && source.Bucket == "" && source.Prefix == "" {
		return nil, nil
	}
	newest, err := s.newestMetadata(ctx, store)
	return []*metadata.Image{s.Image, newest.Image}, err
}
