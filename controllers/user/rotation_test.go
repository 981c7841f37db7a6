package user

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/release"
)

var rotatedAt = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// newRotationBench has a User with the password "first".
func newRotationBench(t *testing.T) (bench, *hwv1alpha1.User) {
	b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "1")
	b.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureFormat, FeatureLevel: release.PasswordOverlaps.Level})
	b.apply(u, "first")
	return b, u
}

func (b bench) rotate(u *hwv1alpha1.User, from, to string) {
	b.run(u.Principal(), to, planRotation(b.stored(u), b.verifier(from), b.verifier(to), rotatedAt, time.Hour), func() {})
}

func TestRotationKeepsTheSecretsPasswordUntilTheOverlapEnds(t *testing.T) {
	b, u := newRotationBench(t)
	expect := func(after time.Duration, want ...string) {
		t.Helper()
		for _, credential := range b.stored(u).credentials {
			valid := slices.DeleteFunc([]string{"first", "lost", "second", "third"}, func(password string) bool {
				return !slices.ContainsFunc(access.ValidPasswords(credential, rotatedAt.Add(after)), b.verifier(password))
			})
			if !slices.Equal(valid, want) {
				t.Fatalf("after %s, mechanism %d accepts %q, want %q", after, credential.Mechanism, valid, want)
			}
		}
	}
	resize := func(after, overlap time.Duration) {
		b.run(u.Principal(), "", planOverlap(b.stored(u), rotatedAt.Add(after), &overlap, ""), func() {})
	}
	original := b.Image()
	b.rotate(u, "first", "lost") // The operator ends before it writes the Secret.
	b.rotate(u, "first", "second")
	expect(0, "first", "second")
	expect(time.Hour, "second")
	if p := append(b.plan(u, "second"), planOverlap(b.stored(u), rotatedAt, new(time.Hour), "")...); len(p) > 0 {
		t.Errorf("the rotation does not converge: %s", p)
	}

	resize(time.Minute, 2*time.Hour)
	expect(time.Hour, "first", "second")
	overlapping := b.Image()
	resize(2*time.Hour, 3*time.Hour)
	expect(0, "second")
	for name, old := range map[string]*metadata.Image{"before": original, "during": overlapping} {
		if access.Digest(old, u.Principal()) == access.Digest(b.Image(), u.Principal()) || !access.Withdrawn(old, b.Image(), u.Principal()).Any() {
			t.Errorf("metadata from %s the overlap would revive the old password", name)
		}
	}

	b.rotate(u, "second", "third")
	resize(-time.Minute, 0) // The clock was set back.
	expect(0, "third")
	b.rotate(u, "third", "second")
	b.apply(u, "first")
	expect(0, "first")
}

func TestOlderVolumesDoNotReviveARevokedPassword(t *testing.T) {
	b, u := newRotationBench(t)
	b.rotate(u, "first", "second")
	snapshot := b.stored(u)
	if ended := endedOverlap(snapshot, rotatedAt, new(time.Hour), ""); ended != "" {
		t.Errorf("the overlap in progress is recorded as ended: %s", ended)
	}
	ended := endedOverlap(snapshot, rotatedAt, new(time.Duration(0)), "")
	// The spec has its overlap again, and the cluster starts on the snapshot.
	b.run(u.Principal(), "", planOverlap(snapshot, rotatedAt, nil, endedOverlap(snapshot, rotatedAt, nil, ended)), func() {})
	for _, credential := range b.stored(u).credentials {
		if valid := access.ValidPasswords(credential, rotatedAt); len(valid) != 1 || !b.verifier("second")(valid[0]) {
			t.Errorf("mechanism %d accepts %d passwords, want only the current one", credential.Mechanism, len(valid))
		}
	}
}

func TestOnlyARotationWithAnOverlapKeepsTheOldPassword(t *testing.T) {
	type setup struct {
		*observed
		auth   *hwv1alpha1.UserAuthentication
		secret *corev1.Secret
	}
	supplied := func(s setup) {
		s.auth.Rotation.RequestedAt, s.auth.PasswordSecretRef = nil, &hwv1alpha1.PasswordSecretReference{Name: "source"}
	}
	for name, test := range map[string]struct {
		edit func(setup)
		want string
	}{
		"requested":                   {func(setup) {}, "overlap"},
		"served":                      {func(s setup) { (&served{request: "2030-01-01T00:00:00Z"}).writeTo(s.secret.Annotations) }, "unchanged"},
		"no overlap":                  {func(s setup) { s.auth.Rotation.Overlap = "0s" }, "revocation"},
		"deleted Secret":              {func(s setup) { *s.secret = corev1.Secret{} }, "revocation"},
		"changed source":              {supplied, "overlap"},
		"changed source, no rotation": {func(s setup) { supplied(s); s.auth.Rotation = nil }, "revocation"},
		"changed source, new User":    {func(s setup) { supplied(s); s.stored.holders[0].uid = "0" }, "revocation"},
		"unreachable":                 {func(s setup) { s.state.Image = nil }, "waiting"},
		"unreachable, no overlap":     {func(s setup) { s.state.Image, s.auth.Rotation.Overlap = nil, "0s" }, "revocation"},
		"not finalized":               {func(s setup) { s.state.Image = metadata.Empty() }, "waiting"},
	} {
		b, u := newRotationBench(t)
		u.Spec.Authentication.Rotation = &hwv1alpha1.PasswordRotation{RequestedAt: new(metav1.NewTime(rotatedAt)), Overlap: "1d"}
		o := &observed{users: []*hwv1alpha1.User{u}, state: cluster.State{Image: b.Image(), Reach: cluster.Following}, stored: b.stored(u)}
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{}}, Data: map[string][]byte{"password": []byte("first")}}
		test.edit(setup{o, &u.Spec.Authentication, secret})
		current, requested := string(secret.Data["password"]), resolveRotation(u, readServed(secret.Annotations), rotatedAt, o.knowsMetadata())
		c := o.rotate(u, choosePassword(u, o.stored, current, map[string][]byte{"password": []byte("second")}, b.derivations), current, requested)
		var got []string
		for outcome, is := range map[string]bool{
			"overlap": c.password != "first" && c.replaced == "first", "revocation": c.password != "first" && c.replaced == "",
			"waiting": c.password == "first" && c.waiting != "" && c.served.request == "", "unchanged": c.password == "first" && c.waiting == "",
		} {
			if is {
				got = append(got, outcome)
			}
		}
		if strings.Join(got, ",") != test.want {
			t.Errorf("%s: got %q, want %s", name, got, test.want)
		}
	}
}

func TestStatusNamesTheBrokersThatHaveNotReportedThisRotation(t *testing.T) {
	b, u := newRotationBench(t)
	b.Register(map[ident.NodeID]ident.UUID{0: {1}, 1: {2}, 2: {3}, 3: {4}})
	b.Fence(3, true)
	b.rotate(u, "first", "second")
	app := []nodeapi.OverlapClient{{ID: "app", Host: "10.0.0.1"}}
	reports := map[ident.NodeID]nodeapi.PasswordOverlap{
		0: {RotatedAtMs: rotatedAt.UnixMilli(), Connections: 2, Clients: app, LastLogin: rotatedAt.Add(-time.Second)},
		1: {RotatedAtMs: rotatedAt.UnixMilli(), Connections: 1, Clients: app},
		2: {RotatedAtMs: 1},
	}
	got := overlapStatus(b.Image(), b.stored(u), func(id ident.NodeID) nodeapi.PasswordOverlap { return reports[id] })
	if got.Connections != 3 || len(got.Clients) != 1 || got.LastLoginAt != nil || !slices.Equal(got.UnreportedBrokers, []int32{2}) ||
		!got.ValidUntil.Time.Equal(rotatedAt.Add(time.Hour)) {
		t.Errorf("got %+v", got)
	}
}

func TestARevertedRequestRotatesOnlyAfterAMistypedOne(t *testing.T) {
	const earlier, later, future = "2029-01-01T00:00:00Z", "2029-06-01T00:00:00Z", "2099-01-01T00:00:00Z"
	for change, want := range map[[2]string]bool{
		{"", earlier}: true, {earlier, later}: true, {future, later}: true,
		{later, earlier}: false, {later, ""}: false, {future, future}: false, {future, ""}: false,
	} {
		if got := isNewRequest(change[1], change[0], rotatedAt); got != want {
			t.Errorf("from %q to %q: got %v", change[0], change[1], got)
		}
	}
}
