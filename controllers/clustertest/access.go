package clustertest

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Image returns the committed metadata.
func (c *Cluster) Image() *metadata.Image {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.image
}

// Access changes ACLs, credentials and quotas as an administrator would. Its calls appear in Calls.
func (c *Cluster) Access() cluster.Access { return admin{c} }

func (a admin) CreateACLs(_ context.Context, acls []metadata.AccessControlEntryRecord) error {
	if err := a.call("create %d ACLs", len(acls)); err != nil {
		return err
	}
	var records []metadata.Record
	for _, acl := range acls {
		if !a.Image().HasACL(acl) {
			rand.Read(acl.ID[:])
			records = append(records, &acl)
		}
	}
	a.Commit(records...)
	return nil
}

func (a admin) DeleteACLs(_ context.Context, acls []metadata.AccessControlEntryRecord) error {
	if err := a.call("delete %d ACLs", len(acls)); err != nil {
		return err
	}
	encode := func(acl metadata.AccessControlEntryRecord) string {
		acl.ID = ident.UUID{}
		return string(metadata.Encode(nil, &acl))
	}
	var records []metadata.Record
	for stored := range a.Image().ACLs() {
		if slices.ContainsFunc(acls, func(acl metadata.AccessControlEntryRecord) bool { return encode(acl) == encode(*stored) }) {
			records = append(records, &metadata.RemoveAccessControlEntryRecord{ID: stored.ID})
		}
	}
	a.Commit(records...)
	return nil
}

func (a admin) SetScramCredential(_ context.Context, credential kmsg.AlterUserSCRAMCredentialsRequestUpsertion) error {
	if err := a.call("set credential %d of %s", credential.Mechanism, credential.Name); err != nil {
		return err
	}
	record, err := access.DeriveCredential(&credential)
	if err != nil {
		return &cluster.RefusedError{Code: kerr.UnacceptableCredential, Message: err.Error()}
	}
	a.Commit(record)
	return nil
}

func (a admin) DeleteScramCredential(_ context.Context, user string, mechanism int8) error {
	if err := a.call("delete credential %d of %s", mechanism, user); err != nil {
		return err
	}
	a.Commit(&metadata.RemoveUserScramCredentialRecord{Name: user, Mechanism: mechanism})
	return nil
}

func (a admin) AlterUserQuotas(_ context.Context, user string, set map[string]float64, remove []string) error {
	if err := a.call("alter quotas of %s: set %v, remove %v", user, set, remove); err != nil {
		return err
	}
	entity := []metadata.QuotaEntity{{EntityType: access.UserEntity, EntityName: &user}}
	var records []metadata.Record
	for _, key := range slices.Sorted(maps.Keys(set)) {
		records = append(records, &metadata.ClientQuotaRecord{Entity: entity, Key: key, Value: set[key]})
	}
	for _, key := range remove {
		records = append(records, &metadata.ClientQuotaRecord{Entity: entity, Key: key, Remove: true})
	}
	a.Commit(records...)
	return nil
}
