package controller

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/kafka/access"
)

type (
	upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	deletion  = kmsg.AlterUserSCRAMCredentialsRequestDeletion
)

func credential(user string) upsertion {
	return upsertion{Name: user, Mechanism: access.SHA256, Iterations: 4096, Salt: []byte("salt"), SaltedPassword: bytes.Repeat([]byte("s"), 32)}
}

// decide appends the decision on a request and returns its response.
func (h *harness) decide(request kmsg.Request) kmsg.Response {
	h.t.Helper()
	d, _ := h.c.Handle(h.now, request)
	h.take(d)
	return d.Response
}

func (h *harness) alterScram(deletions []deletion, upsertions ...upsertion) (codes []int16) {
	h.t.Helper()
	response := h.decide(&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletions, Upsertions: upsertions})
	for _, result := range response.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		codes = append(codes, result.ErrorCode)
	}
	return codes
}

// The password and salt are those of the example in RFC 7677.
func TestScramCredentialStoresOnlyTheServersKeys(t *testing.T) {
	h := newHarness(t, testConfig())
	u := credential("user")
	u.Salt, _ = base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	u.SaltedPassword, _ = pbkdf2.Key(sha256.New, "pencil", u.Salt, 4096, sha256.Size)
	h.alterScram(nil, u)
	clear(u.Salt) // the connection reuses the request's buffer

	stored, _ := h.c.appended.image.ScramCredential(access.SHA256, "user")
	encode := base64.StdEncoding.EncodeToString
	got := []string{encode(stored.Salt), encode(stored.StoredKey), encode(stored.ServerKey)}
	want := []string{"W22ZaJ0SNY7soEsUEjb6gQ==", "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=", "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU="}
	if !slices.Equal(got, want) {
		t.Errorf("salt, stored key and server key are %q, want %q", got, want)
	}
}

func TestInvalidScramChangeAffectsOnlyItsUser(t *testing.T) {
	edited := func(edit func(*upsertion)) []upsertion {
		u := credential("alice")
		edit(&u)
		return []upsertion{u}
	}
	for name, tc := range map[string]struct {
		deletions  []deletion
		upsertions []upsertion
		want       *kerr.Error
	}{
		"empty name":            {nil, edited(func(u *upsertion) { u.Name = "" }), kerr.UnacceptableCredential},
		"long name":             {nil, edited(func(u *upsertion) { u.Name = strings.Repeat("n", 256) }), kerr.UnacceptableCredential},
		"name is not UTF-8":     {nil, edited(func(u *upsertion) { u.Name = "\xff" }), kerr.UnacceptableCredential},
		"unknown mechanism":     {nil, edited(func(u *upsertion) { u.Mechanism = 3 }), kerr.UnsupportedSaslMechanism},
		"too few iterations":    {nil, edited(func(u *upsertion) { u.Iterations = 4095 }), kerr.UnacceptableCredential},
		"too many iterations":   {nil, edited(func(u *upsertion) { u.Iterations = 16385 }), kerr.UnacceptableCredential},
		"no salt":               {nil, edited(func(u *upsertion) { u.Salt = nil }), kerr.UnacceptableCredential},
		"long salt":             {nil, edited(func(u *upsertion) { u.Salt = make([]byte, 129) }), kerr.UnacceptableCredential},
		"hash of another size":  {nil, edited(func(u *upsertion) { u.Mechanism = access.SHA512 }), kerr.UnacceptableCredential},
		"2 upsertions":          {nil, []upsertion{credential("alice"), credential("alice")}, kerr.DuplicateResource},
		"deletion and upsert":   {[]deletion{{Name: "alice", Mechanism: access.SHA256}}, []upsertion{credential("alice")}, kerr.DuplicateResource},
		"missing credential":    {[]deletion{{Name: "alice", Mechanism: access.SHA512}}, nil, kerr.ResourceNotFound},
		"deletion, mechanism 0": {[]deletion{{Name: "alice"}}, nil, kerr.UnsupportedSaslMechanism},
	} {
		h := newHarness(t, testConfig())
		h.alterScram(nil, credential("alice"))
		codes := h.alterScram(tc.deletions, append(tc.upsertions, credential("bob"))...)
		if !slices.Equal(codes, []int16{tc.want.Code, 0}) || len(h.log) != 1 {
			t.Errorf("%s: codes %v with %d records, want %s and only bob's record", name, codes, len(h.log), tc.want.Message)
		}
	}
}

func TestScramCredentialsAreLimited(t *testing.T) {
	h := newHarness(t, testConfig())
	var all []upsertion
	for i := range access.MaxCredentials {
		all = append(all, credential(fmt.Sprint(i)))
	}
	if codes := h.alterScram(nil, all...); codes[0] != kerr.PolicyViolation.Code || len(h.log) > 0 {
		t.Fatalf("a request for more than one batch got code %d and %d records", codes[0], len(h.log))
	}
	for chunk := range slices.Chunk(all, h.c.cfg.MaxRecords) {
		h.alterScram(nil, chunk...)
	}
	codes := h.alterScram([]deletion{{Name: "0", Mechanism: access.SHA256}}, credential("new"), credential("one more"), credential("1"))
	if want := []int16{0, 0, kerr.PolicyViolation.Code, 0}; !slices.Equal(codes, want) {
		t.Errorf("delete, add, add and replace at the limit got %v, want %v", codes, want)
	}
}

func TestDescribeScramCredentials(t *testing.T) {
	h := newHarness(t, testConfig())
	h.alterScram(nil, credential("bob"), credential("alice"))
	h.alterScram(nil, upsertion{Name: "alice", Mechanism: access.SHA512, Iterations: 8192, Salt: []byte{1}, SaltedPassword: make([]byte, 64)})
	for users, want := range map[string]string{
		"":                "alice 1:4096 2:8192; bob 1:4096; ",
		"bob carol":       "bob 1:4096; carol RESOURCE_NOT_FOUND; ",
		"alice bob alice": "alice DUPLICATE_RESOURCE; bob 1:4096; ",
	} {
		request := &kmsg.DescribeUserSCRAMCredentialsRequest{}
		for user := range strings.FieldsSeq(users) {
			request.Users = append(request.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: user})
		}
		var got strings.Builder
		for _, result := range h.decide(request).(*kmsg.DescribeUserSCRAMCredentialsResponse).Results {
			got.WriteString(result.User)
			if result.ErrorCode != 0 {
				got.WriteString(" " + kerr.TypedErrorForCode(result.ErrorCode).Message)
			}
			for _, info := range result.CredentialInfos {
				fmt.Fprintf(&got, " %d:%d", info.Mechanism, info.Iterations)
			}
			got.WriteString("; ")
		}
		if got.String() != want {
			t.Errorf("users %q: got %q, want %q", users, &got, want)
		}
	}
}

func TestOverlapKeepsOnlyAStoredPasswordForALimitedTime(t *testing.T) {
	h := newHarness(t, testConfig())
	h.alterScram(nil, credential("alice"))
	old, _ := h.c.appended.image.ScramCredential(access.SHA256, "alice")
	valid := access.Overlap{AtMs: 1000, StoredKey: old.StoredKey, UntilMs: 2000}
	rotate := func(edit func(*upsertion, *access.Overlap)) int16 {
		u, overlap := credential("alice"), valid
		u.SaltedPassword = bytes.Repeat([]byte("n"), 32)
		edit(&u, &overlap)
		overlap.AddTo(&u)
		return h.alterScram(nil, u)[0]
	}
	unedited := func(*upsertion, *access.Overlap) {}
	if rotate(unedited) == 0 {
		t.Error("an overlap was accepted before the upgrade was finalized")
	}
	h.finalizeUpgrade()
	for name, edit := range map[string]func(*upsertion, *access.Overlap){
		"unknown user":     func(u *upsertion, _ *access.Overlap) { u.Name = "bob" },
		"other salt":       func(u *upsertion, _ *access.Overlap) { u.Salt = []byte("other") },
		"other iterations": func(u *upsertion, _ *access.Overlap) { u.Iterations++ },
		"other password":   func(_ *upsertion, o *access.Overlap) { o.StoredKey = old.ServerKey },
		"no end":           func(_ *upsertion, o *access.Overlap) { o.UntilMs = 0 },
		"too long":         func(_ *upsertion, o *access.Overlap) { o.UntilMs += access.MaxOverlap.Milliseconds() },
	} {
		if code := rotate(edit); code != kerr.UnacceptableCredential.Code {
			t.Errorf("%s: got the code %d", name, code)
		}
	}
	code := rotate(unedited)
	rotated, _ := h.committed.ScramCredential(access.SHA256, "alice")
	if code != 0 || !access.Overlaps(rotated) || !bytes.Equal(rotated.Rotation.ServerKey, old.ServerKey) || rotated.Rotation.UntilMs != 2000 {
		t.Fatalf("got the code %d and %+v", code, rotated)
	}
	h.alterScram(nil, credential("alice"))
	if replaced, _ := h.committed.ScramCredential(access.SHA256, "alice"); replaced.Rotation != nil {
		t.Error("a plain upsertion has kept the previous password")
	}
}
