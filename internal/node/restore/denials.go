package restore

import (
	"context"
	"fmt"
	"slices"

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
	principals     []string
	// checked has this cluster's denials on both names.
	checked []*access.ACLEntry
}

func (e *openCopyError) Error() string {
	return fmt.Sprintf("%v: the ACLs must deny reading topic %s to each principal that is denied its source: %s. Add that Deny to the "+
		"principal's User, whose manifest would remove one that Kafka's tools add; use those tools only if it will have no User",
		controller.ErrTopicMismatch, e.copied, nodeapi.JoinRanges(e.principals))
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
// topic copied to each principal that it, or one of the foreign images, denies reading the topic source.
func (t *Topics) checkDenials(source, copied string, foreign ...*metadata.Image) error {
	if t.options.IgnoresACLs { // It would accept no denial either.
		return nil
	}
	own := t.options.Voter.DecidedImage()
	var principals []string
	for _, image := range append(foreign, own) {
		escaping := access.EscapeDenial(access.GuardedTopic{Image: image, Name: source}, access.GuardedTopic{Image: own, Name: copied})
		principals = append(principals, escaping...)
	}
	if len(principals) == 0 {
		return nil
	}
	slices.Sort(principals)
	err := &openCopyError{source: source, copied: copied, principals: slices.Compact(principals)}
	err.checked = err.denialsIn(own)
	return err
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
