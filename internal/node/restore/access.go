package restore

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// newestMetadata returns the source's last readable metadata, from its current backup or a restore point. That may be
// the state's own. The result is Outdated if newer metadata is corrupt.
func (s state) newestMetadata(ctx context.Context, store objstore.Store) (points.MetadataBackup, error) {
	newest := s.MetadataBackup
	if s.source.Point != "" {
		current, err := points.LatestMetadata(ctx, store)
		if err != nil && !errors.Is(err, points.ErrNoBackup) {
			return newest, err
		}
		if err == nil && current.ClusterID == s.ClusterID && current.AtMs > newest.AtMs {
			newest = current
		}
		newest.Outdated = err != nil || current.Outdated
	}
	if !newest.Outdated {
		return newest, nil
	}
	catalog, err := points.Load(ctx, store)
	if err != nil {
		return newest, err
	}
	for _, point := range slices.Backward(catalog.Offered()) {
		if point.AtMs <= newest.AtMs {
			break
		}
		switch backup, _, err := catalog.Metadata(ctx, store, point); {
		case errors.Is(err, points.ErrNoBackup):
		case err != nil:
			return newest, err
		case backup.ClusterID == s.ClusterID && backup.AtMs > newest.AtMs:
			newest, newest.Outdated = backup, true
		}
	}
	return newest, nil
}

// limitAccess returns old without the access that the same cluster has withdrawn by later. The result allows a request
// only if both do, so neither a revoked permission nor a mistake that the restore is to undo, such as a deletion of
// denials, opens anything:
//
//   - An allowing ACL must be in both, and a denial in either.
//   - A User's grant must be in either. It keeps the credentials disabled until the operator has checked them.
//   - An Allow of a User that is only in one of them leaves a host note.
//   - A SCRAM credential must be in both, and has the later password.
//   - A quota has its later value.
func limitAccess(old, later *metadata.Image) (*metadata.Image, error) {
	principals := map[string]bool{}
	for _, image := range []*metadata.Image{old, later} {
		for e := range image.ACLs() {
			principals[e.Principal] = true
		}
	}
	for credential := range old.ScramCredentials() {
		principals["User:"+credential.Name] = true
	}
	var changes []metadata.Record
	for principal := range principals {
		changes = append(changes, limitPrincipal(old, later, principal)...)
	}
	if later.ACLHostRanges() { // Otherwise a later denial of a range would have no effect.
		changes = append(changes, &metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: later.Feature(metadata.FeatureACL)})
	}
	for entity, quota := range later.Quotas() {
		changes = append(changes, &metadata.ClientQuotaRecord{Entity: entity, Key: quota.Key, Value: quota.Value})
	}
	delta := metadata.NewDelta(old)
	for _, change := range changes {
		if err := delta.Replay(change); err != nil {
			return nil, err
		}
	}
	return delta.Image(old.Position()), nil
}

// limitPrincipal returns the changes of limitAccess to the ACLs and credentials of one principal.
func limitPrincipal(old, later *metadata.Image, principal string) (changes []metadata.Record) {
	withdrawn := access.Withdrawn(old, later, principal)
	for _, e := range withdrawn.Allows {
		changes = append(changes, &metadata.RemoveAccessControlEntryRecord{ID: e.ID})
	}
	for _, e := range withdrawn.Denials {
		changes = append(changes, e)
	}
	for _, credential := range withdrawn.Credentials {
		if current, exists := later.ScramCredential(credential.Mechanism, credential.Name); exists {
			changes = append(changes, current)
		} else {
			changes = append(changes, &metadata.RemoveUserScramCredentialRecord{Name: credential.Name, Mechanism: credential.Mechanism})
		}
	}
	for e := range later.ACLsOfPrincipal(principal) {
		if access.IsUserGrant(e) && !old.HasACL(*e) {
			changes = append(changes, e)
		}
	}
	return append(changes, replaceHostNotes(old, later, principal)...)
}

// replaceHostNotes returns no change for a principal that has never had a User.
func replaceHostNotes(old, later *metadata.Image, principal string) (changes []metadata.Record) {
	var was, is, remaining []access.ACLEntry
	for e := range old.ACLsOfPrincipal(principal) {
		was = append(was, *e)
		if _, isNote := access.NotedAllow(e); isNote {
			changes = append(changes, &metadata.RemoveAccessControlEntryRecord{ID: e.ID})
		} else if later.HasACL(*e) {
			remaining = append(remaining, *e)
		}
	}
	for e := range later.ACLsOfPrincipal(principal) {
		is = append(is, *e)
	}
	ofUser := func(e access.ACLEntry) bool {
		_, isNote := access.NotedAllow(&e)
		return isNote || access.IsUserGrant(&e)
	}
	if !slices.ContainsFunc(slices.Concat(was, is), ofUser) {
		return nil
	}
	for _, note := range access.HostNotes(remaining, is, was) {
		sum := sha256.Sum256(metadata.Encode(nil, &note)) // A controller that resumes the import must derive the same ID.
		copy(note.ID[:], sum[:])
		changes = append(changes, &note)
	}
	return changes
}
