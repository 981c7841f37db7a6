package auth

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestOlderVolumesAdmitNoAccessThatTheBucketHasWithdrawn(t *testing.T) {
	read := func(id byte, name string, permission kmsg.ACLPermissionType) metadata.Record {
		return &metadata.AccessControlEntryRecord{
			ID: ident.UUID{9, id}, Principal: "User:" + name, Host: "*", ResourceType: int8(kmsg.ACLResourceTypeTopic), ResourceName: "t",
			PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), Operation: int8(kmsg.ACLOperationRead), PermissionType: int8(permission),
		}
	}
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	f := newFixture(t, read(1, "same", allow), read(2, "revoked", allow), granted("User:managed", access.UserPrefix+"Password_managed_uid"),
		stored(scramSHA512, "same", "old"), stored(scramSHA512, "deleted", "old"), stored(scramSHA512, "rotated", "old"), stored(scramSHA512, "managed", "old"))
	later := newFixture(t, read(1, "same", allow), read(3, "denied", deny), read(4, "widened", allow),
		stored(scramSHA512, "same", "old"), stored(scramSHA512, "rotated", "new"))
	all := []string{"same", "widened", "managed", "revoked", "denied", "deleted", "rotated"}
	expect := func(when string, want []string) {
		t.Helper()
		admitted := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
			return f.RequireRoster(wire.Session{Principal: user(name)}).Check() != nil
		})
		if !slices.Equal(admitted, want) {
			t.Errorf("%s: admitted %q, want %q", when, admitted, want)
		}
	}

	f.AwaitLater()
	expect("after the restart of one broker", all)
	f.roster.Store(&access.Roster{"uid": access.Current})
	f.AwaitLater()
	expect("after the start of the cluster", nil)
	f.LimitTo(later.image.Load())
	expect("with a newer backup", all[:3])
	later.apply(read(5, "*", deny))
	f.LimitTo(later.image.Load())
	expect("with a later denial for everyone", nil)
	f.LimitTo(metadata.Empty())
	expect("without a readable backup", []string{"widened", "managed", "denied"})
	f.LimitTo(nil)
	expect("without a newer backup", all)
}
