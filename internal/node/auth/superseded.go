package auth

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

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
	case withdrawn(image, l.image, "User:"+metadata.ACLWildcard), !hasUser(image, principal) && withdrawn(image, l.image, principal):
		return fmt.Errorf("the volumes are older than the bucket, in which %s has less access or another password; "+
			"see the ReplicaSet's condition BucketAvailable", principal)
	}
	return nil
}

// hasUser reports whether a principal has the grant of any User. An empty roster rejects exactly those.
func hasUser(image *metadata.Image, principal string) bool {
	return !access.Roster{}.Admits(image, principal)
}

// withdrawn reports whether a principal has a permission or a password, or lacks a denial, only in the old metadata.
func withdrawn(old, later *metadata.Image, principal string) bool {
	const allow = int8(kmsg.ACLPermissionTypeAllow)
	for e := range old.ACLsOfPrincipal(principal) {
		if e.PermissionType == allow && !later.HasACL(*e) {
			return true
		}
	}
	for e := range later.ACLsOfPrincipal(principal) {
		if e.PermissionType != allow && !old.HasACL(*e) {
			return true
		}
	}
	name := strings.TrimPrefix(principal, "User:")
	for _, mechanism := range []int8{access.SHA256, access.SHA512} {
		was, existed := old.ScramCredential(mechanism, name)
		if is, exists := later.ScramCredential(mechanism, name); existed && (!exists || !bytes.Equal(was.StoredKey, is.StoredKey)) {
			return true
		}
	}
	return false
}
