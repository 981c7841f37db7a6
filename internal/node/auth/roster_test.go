package auth

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRosterAdmitsOnlyPrincipalsWhoseUsersExistUnchanged(t *testing.T) {
	grant := func(id byte, name, uid string) metadata.Record {
		acl := access.LoginGrant{Principal: "User:" + name, Credential: access.UserPrefix + "Password_" + name + "_" + uid}.ACL()
		acl.ID = ident.UUID{id}
		return &acl
	}
	f := newFixture(t, grant(1, "gone", "old"), grant(2, "kept", "same"))
	for _, name := range []string{"gone", "kept", "unmanaged"} {
		f.apply(stored(scramSHA512, name, "secret"))
	}
	mechanisms, _ := f.Mechanisms([]string{"PLAIN"})
	expect := func(when string, want map[string]bool) {
		t.Helper()
		for name, admitted := range want {
			_, session, err := f.RequireRosterOf(mechanisms[0]).Begin()(t.Context(), []byte("\x00"+name+"\x00secret"))
			if err != nil {
				t.Fatal(err)
			}
			if err := session.Check(); (err == nil) != admitted {
				t.Errorf("%s: %s got %v, want admitted=%t", when, name, err, admitted)
			}
		}
	}
	path := filepath.Join(t.TempDir(), access.RosterFile)
	load := func(content string) {
		t.Helper()
		before := f.revalidations
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.LoadRoster(path); err != nil || f.revalidations == before {
			t.Fatalf("LoadRoster = %v, and it must check the open connections", err)
		}
	}

	load("")
	expect("without Users", map[string]bool{"gone": false, "kept": false, "unmanaged": true})
	load("same=current\nnew=current")
	expect("with a User", map[string]bool{"gone": false, "kept": true})
	f.apply(grant(3, "gone", "new"))
	expect("before the successor has replaced the password", map[string]bool{"gone": false})
	f.apply(&metadata.RemoveAccessControlEntryRecord{ID: ident.UUID{1}})
	expect("after the takeover", map[string]bool{"gone": true})

	restarted := access.Roster{"same": access.Digest(f.image.Load(), "User:kept")}.String()
	load(restarted)
	expect("with the access that was last applied", map[string]bool{"kept": true})
	deny := metadata.AccessControlEntryRecord{ID: ident.UUID{4}, Principal: "User:kept", Host: "*", ResourceName: "t", ResourceType: 2, PatternType: 3, Operation: 3, PermissionType: 2}
	f.apply(&deny)
	expect("with other ACLs", map[string]bool{"kept": false})
	f.apply(&metadata.RemoveAccessControlEntryRecord{ID: deny.ID})
	expect("with the same ACLs again", map[string]bool{"kept": true})
	load("same=")
	expect("with a change that is not applied", map[string]bool{"kept": false})
	rotated := *stored(scramSHA512, "kept", "rotated")
	rotated.Salt = []byte("another salt")
	delta := metadata.NewDelta(f.image.Load())
	if err := delta.Replay(&rotated); err != nil {
		t.Fatal(err)
	}
	load(access.Roster{"same": access.Digest(delta.Image(99, 1), "User:kept")}.String())
	expect("with an earlier password", map[string]bool{"kept": false})

	load("")
	if err := f.LoadRoster(t.TempDir()); err == nil {
		t.Error("an unreadable roster is accepted")
	}
	expect("with an unreadable roster", map[string]bool{"kept": false})
	if err := f.LoadRoster(path + "-withdrawn"); err != nil {
		t.Fatal(err)
	}
	expect("without a roster", map[string]bool{"kept": true})
}
