package user

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestChoosePassword(t *testing.T) {
	const generated = "(generated)"
	source := func(password string) map[string][]byte { return map[string][]byte{"password": []byte(password)} }
	for name, c := range map[string]struct {
		referenced       bool
		source           map[string][]byte
		current, foreign string
		want, wantError  string
	}{
		"generates one":                      {want: generated},
		"keeps the generated one":            {current: "s3cret", want: "s3cret"},
		"replaces a damaged one":             {current: "s3cret\n", want: generated},
		"does not lock out existing clients": {foreign: "s3cret", wantError: "no User manages"},
		"knows its own password":             {foreign: "s3cret", current: "s3cret", want: "s3cret"},
		"follows the source":                 {referenced: true, source: source("n3w"), current: "s3cret", foreign: "other", want: "n3w"},
		"survives the loss of the source":    {referenced: true, current: "s3cret", want: "s3cret", wantError: "lacks the label"},
		"needs the key":                      {referenced: true, source: map[string][]byte{}, wantError: "missing or empty"},
		"names the other keys":               {referenced: true, source: map[string][]byte{"pw.txt": []byte("s3cret")}, wantError: "has the keys pw.txt"},
		"rejects a byte order mark":          {referenced: true, source: source("\ufeffs3cret"), wantError: "byte order mark"},
		"rejects a line break":               {referenced: true, source: source("s3cret\n"), wantError: "echo -n"},
		"rejects an injected setting":        {referenced: true, source: source("s3cret\ndebug=all"), wantError: "printable ASCII"},
		"rejects Unicode":                    {referenced: true, source: source("s3cretß"), wantError: "printable ASCII"},
		"rejects a long one":                 {referenced: true, source: source(strings.Repeat("s3cret", 43)), wantError: "more than 256"},
	} {
		b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "1")
		if c.referenced {
			u.Spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		}
		if c.foreign != "" {
			b.setPassword(u, c.foreign)
		}
		got := choosePassword(u, b.stored(u), c.current, c.source, b.derivations)
		if c.want == generated && len(got.password) >= 26 && got.issued != "" {
			got.password = generated
		}
		if got.password != c.want || (c.wantError == "") != (got.rejected == rejection{}) || !strings.Contains(got.rejected.message, c.wantError) {
			t.Errorf("%s: got %+v", name, got)
		}
		if strings.Contains(got.rejected.message+got.issued, "s3cret") {
			t.Errorf("%s: a message contains the password: %+v", name, got)
		}
	}
}

func TestOnlyInheritedGrantsWaitForTheirUsers(t *testing.T) {
	created := time.Unix(1_000_000, 0)
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", UID: "set", CreationTimestamp: metav1.NewTime(created)}}
	b := newBench(t)
	missing, restored, later := newUser(hwv1alpha1.UserExternal, "1"), newUser(hwv1alpha1.UserCertificate, "2"), newUser(hwv1alpha1.UserServiceAccount, "3")
	b.apply(missing, "")
	b.apply(restored, "")
	var r, restarted restores
	now := created.Add(time.Minute)
	r.observe(now, set, b.Image(), nil)
	b.apply(later, "")
	r.observe(now, set, b.Image(), []hwv1alpha1.User{*restored})
	for u, want := range map[*hwv1alpha1.User]time.Duration{missing: restoreGracePeriod - time.Minute, restored: 0, later: 0} {
		if got := r.delay(now, set, holderOf(u)); got != want {
			t.Errorf("%s waits %s, want %s", u.Principal(), got, want)
		}
	}
	now = created.Add(restoreGracePeriod)
	restarted.observe(now, set, b.Image(), nil)
	if r.delay(now, set, holderOf(missing))+restarted.delay(now, set, holderOf(missing)) != 0 {
		t.Error("the grace period does not end")
	}
}

func TestGrantsFromABucketWaitWhileTheRestoreIsInTheSpec(t *testing.T) {
	created := time.Unix(1_000_000, 0)
	set := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", UID: "set", CreationTimestamp: metav1.NewTime(created)}}
	set.Spec.TieredStorage = &hwv1alpha1.TieredStorageSpec{Restore: &hwv1alpha1.RestoreSpec{}}
	b, missing := newBench(t), newUser(hwv1alpha1.UserExternal, "1")
	b.apply(missing, "")
	var r restores
	waits := func(days int) bool {
		now := created.AddDate(0, 0, days)
		r.observe(now, set, b.Image(), nil)
		return r.delay(now, set, holderOf(missing)) > 0
	}
	if !waits(1) || !waits(30) {
		t.Error("the grant is not kept")
	}
	set.Namespace = "other" // The User exists, but its namespace is no tenant yet.
	if r.observe(created, set, b.Image(), []hwv1alpha1.User{*missing}); !waits(30) {
		t.Error("a User without a grant ends the wait")
	}
	if set.Spec.TieredStorage.Restore = nil; waits(30) {
		t.Error("the grant is kept without the restore")
	}
}
