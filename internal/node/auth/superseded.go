package auth

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// laterAccess is what the bucket knows of a cluster that may run on older volumes. Its image is nil until it has been read.
type laterAccess struct{ image *metadata.Image }

var errBucketUnchecked = errors.New("the broker has not yet compared its credentials and ACLs with the backup")

// AwaitLater admits no principal until LimitTo is called, if the broker starts with a roster. Only then can the metadata
// of the whole cluster be old.
func (a *Authenticator) AwaitLater() {
	if a.roster.Load() != nil {
		a.later.Store(&laterAccess{})
	}
}

// LimitTo ends the sessions of each principal that has access which later metadata of this cluster has withdrawn, and
// admits no new ones. nil removes the limit.
func (a *Authenticator) LimitTo(later *metadata.Image) {
	if later == nil {
		a.later.Store(nil)
		return
	}
	a.later.Store(&laterAccess{later})
	a.options.Revalidate()
}

// check leaves the own ACLs and credentials of a User to the roster, because its spec is newer than any backup.
func (l *laterAccess) check(image *metadata.Image, principal string) error {
	switch {
	case l == nil:
		return nil
	case l.image == nil:
		return errBucketUnchecked
	case access.Withdrawn(image, l.image, "User:"+metadata.ACLWildcard).Any(),
		!hasUser(image, principal) && access.Withdrawn(image, l.image, principal).Any():
		return fmt.Errorf("the volumes are older than the bucket, whose backup does not confirm the ACLs and the password of %s; "+
			"see the ReplicaSet's condition BucketAvailable", principal)
	}
	return nil
}

// hasUser reports whether a principal has the grant of any User. An empty roster rejects exactly those.
func hasUser(image *metadata.Image, principal string) bool {
	return !access.Roster{}.Admits(image, principal)
}
