package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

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
//   - A SCRAM credential must be in both, and has the later password.
//   - A quota has its later value.
func limitAccess(old, later *metadata.Image) (*metadata.Image, error) {
	var changes []metadata.Record
	for e := range old.ACLs() {
		if !restricts(e) && !later.HasACL(*e) {
			changes = append(changes, &metadata.RemoveAccessControlEntryRecord{ID: e.ID})
		}
	}
	for e := range later.ACLs() {
		if restricts(e) && !old.HasACL(*e) {
			changes = append(changes, e)
		}
	}
	if later.ACLHostRanges() { // Otherwise a later denial of a range would have no effect.
		changes = append(changes, &metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: later.Feature(metadata.FeatureACL)})
	}
	for credential := range old.ScramCredentials() {
		if current, exists := later.ScramCredential(credential.Mechanism, credential.Name); exists {
			changes = append(changes, current)
		} else {
			changes = append(changes, &metadata.RemoveUserScramCredentialRecord{Name: credential.Name, Mechanism: credential.Mechanism})
		}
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

func restricts(e *access.ACLEntry) bool {
	grant, _ := access.LoginGrantOf(e)
	_, ofUser := grant.UserUID()
	return ofUser || e.PermissionType != int8(kmsg.ACLPermissionTypeAllow)
}
