package metadata

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestPrincipalsAreIndexedAndTheirChangesListed(t *testing.T) {
	image := Empty()
	commit := func(want []string, records ...Record) {
		t.Helper()
		d := NewDelta(image)
		for _, record := range records {
			if err := d.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
		image = d.Image(0, 0)
		if got := d.ChangedPrincipals(); !slices.Equal(got, want) {
			t.Errorf("changed %v, want %v", got, want)
		}
		compared := Compare(d.Base(), image).ChangedPrincipals()
		if slices.ContainsFunc(want, func(p string) bool { return !slices.Contains(compared, p) }) {
			t.Errorf("Compare found %v, want at least %v", compared, want)
		}
	}
	expect := func(principal string, want ...byte) {
		t.Helper()
		var got []byte
		for acl := range image.ACLsOfPrincipal(principal) {
			got = append(got, acl.ID[0])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the ACLs %v, want %v", principal, got, want)
		}
	}
	acl := func(id byte, principal string) Record {
		return &AccessControlEntryRecord{ID: ident.UUID{id}, Principal: principal, Host: "*"}
	}
	expect("User:a")
	commit([]string{"User:a", "User:ab"}, acl(3, "User:a"), acl(2, "User:ab"), acl(1, "User:a"))
	expect("User:a", 1, 3)
	expect("User:ab", 2)
	expect("User:aa")
	expect("User:b")
	commit([]string{"User:a", "User:b"}, &RemoveAccessControlEntryRecord{ID: ident.UUID{1}}, acl(3, "User:b"))
	expect("User:a")
	expect("User:b", 3)
	commit([]string{"User:c", "User:d"}, &UserScramCredentialRecord{Name: "c", Mechanism: 1},
		&ClientQuotaRecord{Entity: []QuotaEntity{{EntityType: "user", EntityName: new("d")}}, Key: "producer_byte_rate", Value: 1},
		&ClientQuotaRecord{Entity: []QuotaEntity{{EntityType: "user"}}, Key: "producer_byte_rate", Value: 1})
	commit([]string{"User:c"}, &RemoveUserScramCredentialRecord{Name: "c", Mechanism: 1})
}
