package restore

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/storage/tier/points"
	"github.com/highwater-io/highwater/pkg/clustertime"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func readACL(id byte, topic string, permission kmsg.ACLPermissionType) *metadata.AccessControlEntryRecord {
	return &metadata.AccessControlEntryRecord{
		ID: ident.UUID{0: 2, 1: id}, Principal: "User:app", Host: "*", ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: topic,
		PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(permission),
	}
}

func password(name, salt string) *metadata.UserScramCredentialRecord {
	key := make([]byte, 32)
	return &metadata.UserScramCredentialRecord{
		Name: name, Mechanism: access.SHA256, Salt: []byte(salt), StoredKey: key, ServerKey: key, Iterations: access.MinSCRAMIterations,
	}
}

func TestRestorePointReturnsNoAccessThatWasWithdrawnLater(t *testing.T) {
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	grant := access.LoginGrant{Principal: "User:rotated", Credential: access.UserPrefix + "Password_app_uid"}.ACL()
	grant.ID = ident.UUID{0: 3}
	client := []metadata.QuotaEntity{{EntityType: "user", EntityName: new("app")}}
	quota := func(value float64) metadata.Record {
		return &metadata.ClientQuotaRecord{Entity: client, Key: "consumer_byte_rate", Value: value}
	}
	atPoint := []metadata.Record{
		readACL(1, "kept", allow), readACL(2, "revoked", allow), readACL(3, "undenied", deny), &grant,
		password("deleted", "old"), password("rotated", "old"), quota(2000),
	}
	atEnd := []metadata.Record{
		readACL(1, "kept", allow), readACL(4, "denied", deny), readACL(5, "added", allow),
		password("rotated", "new"), password("added", "new"), quota(1000),
	}

	for _, c := range []struct {
		name                     string
		corruptCurrent, failover bool
	}{{name: "current backup"}, {name: "next controller", failover: true}, {name: "later point", corruptCurrent: true}} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.source = storetest.NewMemory(time.Now)
				backup := func(offset ident.Offset, records []metadata.Record) points.MetadataBackup {
					delta := metadata.NewDelta(f.image(offset, 10))
					for _, r := range records {
						f.must(delta.Replay(r))
					}
					return points.MetadataBackup{Image: delta.Image(offset, 1), AtMs: time.Now().UnixMilli() + int64(offset)}
				}
				first, last := backup(1000, atPoint), backup(9000, atEnd)
				f.must(points.UploadMetadata(t.Context(), f.source, last.Image, last.ClusterID, last.AtMs))
				if c.corruptCurrent {
					f.source.Corrupt(f.source.Keys()[0], 50)
				}
				for topic := range first.Image.Topics() {
					manifest := layout.PartitionDir(ident.TopicPartition{Topic: topic.ID}) + layout.ManifestKey(1)
					f.must(f.source.Create(t.Context(), manifest, (&layout.Manifest{Sweep: 1}).Encode()))
				}
				keeper := points.Keeper{Store: f.source, Keep: time.Hour}
				for _, b := range []points.MetadataBackup{first, last} {
					draft, err := keeper.Begin(t.Context(), b)
					f.must(err)
					_, err = draft.Pin(t.Context())
					f.must(err)
					_, err = draft.Commit(t.Context(), clustertime.Time{Ms: b.AtMs})
					f.must(err)
				}
				var losses []marks.Loss
				run := func() {
					i := f.importer()
					i.options.AtMs = first.AtMs
					i.options.RecordLoss = func(_ context.Context, l marks.Loss) error {
						losses = append(losses, l)
						return nil
					}
					if problem := f.run(i); problem != nil {
						t.Fatal(problem)
					}
				}
				if f.stalled = c.failover; c.failover {
					run()
					f.stalled, f.committed, f.source.Intercept = false, f.decided, fail(objstore.ErrDenied)
				}
				run()

				image := f.committed
				if source, done := marks.Imported(image); !done || source.Offset != 1000 || image.NumTopics() != 10 {
					t.Fatalf("done: %t, with %d topics from %+v", done, image.NumTopics(), source)
				}
				var names, passwords []string
				for e := range image.ACLs() {
					names = append(names, e.ResourceName)
				}
				if slices.Sort(names); !slices.Equal(names, []string{"denied", grant.ResourceName, "kept", "undenied"}) {
					t.Errorf("restored the ACLs of %q", names)
				}
				for credential := range image.ScramCredentials() {
					passwords = append(passwords, credential.Name+" "+string(credential.Salt))
				}
				if !slices.Equal(passwords, []string{"rotated new"}) {
					t.Errorf("restored the passwords %q", passwords)
				}
				if quotas := image.QuotasOf(client); len(quotas) != 1 || quotas[0].Value != 1000 {
					t.Errorf("restored the quotas %v", quotas)
				}
				if (len(losses) > 0) != c.corruptCurrent {
					t.Errorf("reported the losses %v", losses)
				}
			})
		})
	}
}

func TestRestorePointKeepsTheNewestHostOfAUsersAllow(t *testing.T) {
	from := func(hosts ...string) (all []access.ACLEntry) {
		for _, host := range hosts {
			e := *readACL(0, "pay", kmsg.ACLPermissionTypeAllow)
			e.Host = host
			all = append(all, e)
		}
		return all
	}
	const first, second = "192.0.2.1", "192.0.2.2"
	noted := access.HostNotes(nil, from(first))
	for name, c := range map[string]struct {
		old, later []access.ACLEntry
		noUser     bool
		want       []string
	}{
		"limited later":     {old: from("*"), later: from(first), want: []string{first}},
		"added later":       {later: from(first), want: []string{first}},
		"moved later":       {old: from(first), later: from(second), want: []string{second}},
		"removed later":     {old: from(first), want: []string{first}},
		"noted later":       {old: from("*"), later: noted, want: []string{first}},
		"noted in both":     {old: noted, later: noted, want: []string{first}},
		"opened later":      {old: from(first), later: from("*")},
		"opened after note": {old: noted, later: from("*")},
		"unchanged":         {old: from(first), later: from(first)},
		"without a User":    {old: from("*"), later: from(first), noUser: true},
	} {
		f, id := &fixture{t: t}, byte(0)
		image := func(acls []access.ACLEntry) *metadata.Image {
			if !c.noUser {
				acls = append(slices.Clone(acls), access.LoginGrant{Principal: "User:app", Credential: access.UserPrefix + "Password_app_uid"}.ACL())
			}
			delta := metadata.NewDelta(metadata.Empty())
			for _, e := range acls {
				id++
				e.ID = ident.UUID{4, id}
				f.must(delta.Replay(&e))
			}
			return delta.Image(1, 1)
		}
		restored, err := limitAccess(image(c.old), image(c.later))
		f.must(err)
		var hosts []string
		for e := range restored.ACLs() {
			if allow, isNote := access.NotedAllow(e); isNote {
				hosts = append(hosts, allow.Host)
			}
		}
		if !slices.Equal(hosts, c.want) {
			t.Errorf("%s: the notes have the hosts %q, want %q", name, hosts, c.want)
		}
	}
}
