package user

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"pgregory.net/rapid"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

func newUser(kind hwv1alpha1.UserAuthenticationType, uid types.UID, acls ...hwv1alpha1.ACLRule) *hwv1alpha1.User {
	u := &hwv1alpha1.User{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "orders", UID: uid},
		Spec: hwv1alpha1.UserSpec{
			ReplicaSetRef: hwv1alpha1.ReplicaSetReference{Name: "logs"}, Authentication: hwv1alpha1.UserAuthentication{Type: kind}, ACLs: acls,
		},
	}
	if kind == hwv1alpha1.UserServiceAccount {
		u.Spec.Authentication.ServiceAccountRef = &hwv1alpha1.ServiceAccountReference{Name: "app"}
	}
	return u
}

func topicRule(permission hwv1alpha1.ACLPermission, name string, operations ...hwv1alpha1.ACLOperation) hwv1alpha1.ACLRule {
	return hwv1alpha1.ACLRule{Resource: hwv1alpha1.ACLResource{Type: hwv1alpha1.ResourceTopic, Name: name}, Operations: operations, Permission: permission}
}

func allowRead(topic string) hwv1alpha1.ACLRule {
	return topicRule(hwv1alpha1.PermissionAllow, topic, hwv1alpha1.OperationRead)
}

// wantedRules returns the rules of a spec without any hold.
func wantedRules(u *hwv1alpha1.User) rules { return rulesOf(holderOf(u), u.Spec.ACLs) }

// bench applies plans to an in-memory cluster.
type bench struct {
	t *testing.T
	*clustertest.Cluster
	derivations
}

func newBench(t *testing.T) bench { return bench{t, clustertest.New(), newDerivations()} }

func (b bench) stored(u *hwv1alpha1.User) stored { return readStored(b.Image(), u.Principal()) }

// run sends the steps, and calls check after each.
func (b bench) run(principal, password string, p plan, check func()) string {
	for _, s := range p {
		if err := send(b.t.Context(), b.Access(), b.derivations, principal, password, s); err != nil {
			b.t.Fatal(err)
		}
		check()
	}
	return p.String()
}

func (b bench) plan(u *hwv1alpha1.User, password string) plan {
	return planApply(b.stored(u), desired{rules: wantedRules(u), kind: u.Spec.Authentication.Type, quotas: quotasOf(u.Spec.Quotas)}, b.verifier(password))
}

func (b bench) apply(u *hwv1alpha1.User, password string) string {
	summary := b.run(u.Principal(), password, b.plan(u, password), func() {})
	if again := b.plan(u, password); len(again) > 0 {
		b.t.Fatalf("the plan does not converge: %s", again)
	}
	return summary
}

// setPassword acts like kafka-configs.
func (b bench) setPassword(u *hwv1alpha1.User, password string) {
	credential, err := salted(nameOf(u.Principal()), password, access.SHA512, []byte("another salt"), 8192)
	if err == nil {
		err = b.Access().SetScramCredential(b.t.Context(), credential)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func TestPlanChangesOnlyWhatDiffers(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "1", allowRead("a"), allowRead("a"))
	expect := func(password, want string) {
		t.Helper()
		if got := b.apply(u, password); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect("first", "set the password, added a login grant, added ACLs (1)")
	expect("first", "")
	expect("", "")
	u.Spec.Quotas = &hwv1alpha1.UserQuotas{ProducerByteRate: new(resource.MustParse("1Mi"))}
	expect("first", "changed the quotas")
	if got := b.stored(u).quotas["producer_byte_rate"]; got != 1<<20 {
		t.Errorf("producer_byte_rate is %v", got)
	}
	u.Spec.ACLs, u.Spec.Quotas = []hwv1alpha1.ACLRule{allowRead("b")}, nil
	expect("second", "changed the quotas, set the password, added ACLs (1), removed ACLs (1)")
	b.setPassword(u, "drift")
	expect("second", "set the password")
}

func TestTakingOverKeepsACredentialWithTheSamePassword(t *testing.T) {
	b, u := newBench(t), newUser(hwv1alpha1.UserPassword, "1")
	b.setPassword(u, "secret")
	before := b.stored(u).credentials[access.SHA512]
	b.apply(u, "secret")
	if after := b.stored(u).credentials; after[access.SHA512] != before || after[access.SHA256] == nil {
		t.Errorf("credentials: %v", after)
	}
}

func TestOnlyAnExternalUserKeepsAForeignPassword(t *testing.T) {
	for kind, want := range map[hwv1alpha1.UserAuthenticationType]int{
		hwv1alpha1.UserExternal: 1, hwv1alpha1.UserCertificate: 0, hwv1alpha1.UserServiceAccount: 0,
	} {
		b, u := newBench(t), newUser(kind, "1", allowRead("a"))
		b.setPassword(u, "secret")
		b.apply(u, "")
		applied := len(b.stored(u).credentials)
		b.run(u.Principal(), "", planRevoke(b.stored(u)), func() {})
		if revoked := len(b.stored(u).credentials); applied != want || revoked != want {
			t.Errorf("%s: %d credentials after applying and %d after revoking, want %d", kind, applied, revoked, want)
		}
	}
}

func TestAPredecessorsCredentialNeverGainsAPermission(t *testing.T) {
	for _, kinds := range [][2]hwv1alpha1.UserAuthenticationType{
		{hwv1alpha1.UserCertificate, hwv1alpha1.UserCertificate},
		{hwv1alpha1.UserPassword, hwv1alpha1.UserPassword},
		{hwv1alpha1.UserPassword, hwv1alpha1.UserExternal},
	} {
		b, old, next := newBench(t), newUser(kinds[0], "1"), newUser(kinds[1], "2", allowRead("a"))
		b.apply(old, "old")
		b.run(next.Principal(), "new", b.plan(next, "new"), func() {
			s := b.stored(next)
			admitted := s.heldBy(old)
			for _, credential := range s.credentials {
				admitted = admitted || b.verifier("old")(credential)
			}
			if admitted && len(s.allows) > 0 {
				t.Errorf("%v: the old credential has the new ACLs", kinds)
			}
		})
		if s := b.stored(next); !slices.Equal(s.holders, []holder{holderOf(next)}) || len(s.allows) != 1 {
			t.Errorf("%v: got %+v", kinds, s)
		}
	}
}

func TestRevocationIsResumableAndLeavesOthersAlone(t *testing.T) {
	b := newBench(t)
	u := newUser(hwv1alpha1.UserPassword, "1", allowRead("a"), topicRule(hwv1alpha1.PermissionDeny, "b", hwv1alpha1.OperationAll))
	u.Spec.Quotas = &hwv1alpha1.UserQuotas{ConsumerByteRate: new(resource.MustParse("1Ki"))}
	other := u.DeepCopy()
	other.Name, other.UID = "orders2", "2"
	b.apply(u, "secret")
	b.apply(other, "secret")
	b.run(u.Principal(), "", planRevoke(b.stored(u)), func() {
		s := b.stored(u)
		if left := len(s.allows) + len(s.denies) + len(s.quotas) + len(s.credentials); s.heldBy(u) != (left > 0) || s.heldBy(u) && len(s.denies) == 0 {
			t.Errorf("the grant and the denial must go last: %+v", s)
		}
	})
	if b.stored(u).heldBy(u) || len(b.plan(other, "secret")) > 0 {
		t.Errorf("revoked: %+v; other: %+v", b.stored(u), b.stored(other))
	}
}

// The decisions are those of the brokers' authorizer.
func TestAccessStaysBetweenTheOldAndTheNewSpec(t *testing.T) {
	ruleGen := rapid.Custom(func(t *rapid.T) hwv1alpha1.ACLRule {
		r := topicRule(
			rapid.SampledFrom([]hwv1alpha1.ACLPermission{"", hwv1alpha1.PermissionDeny}).Draw(t, "permission"),
			rapid.SampledFrom([]string{"a", "ab", "b", "*"}).Draw(t, "name"),
			rapid.SampledFrom([]hwv1alpha1.ACLOperation{hwv1alpha1.OperationAll, hwv1alpha1.OperationRead, hwv1alpha1.OperationWrite}).Draw(t, "operation"))
		if r.Resource.Name != "*" && rapid.Bool().Draw(t, "prefixed") {
			r.Resource.PatternType = hwv1alpha1.PatternPrefixed
		}
		r.Host = rapid.SampledFrom([]string{"", "192.0.2.1"}).Draw(t, "host")
		return r
	})
	rapid.Check(t, func(rt *rapid.T) {
		b := newBench(t)
		decisions := func() map[string]bool {
			all := map[string]bool{}
			caller := access.Caller{PrincipalType: "User", PrincipalName: "orders", Host: netip.MustParseAddr("192.0.2.1")}
			rules := access.RulesFor(b.Image(), caller, kmsg.ACLResourceTypeTopic)
			for _, topic := range []string{"a", "ab", "abc", "b", "c"} {
				for _, operation := range []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe} {
					all[fmt.Sprint(operation, " ", topic)] = rules.Check(operation, topic) == access.Allowed
				}
			}
			return all
		}
		b.apply(newUser(hwv1alpha1.UserExternal, "1", rapid.SliceOfN(ruleGen, 0, 5).Draw(rt, "old")...), "")
		next, before := newUser(hwv1alpha1.UserExternal, "1", rapid.SliceOfN(ruleGen, 0, 5).Draw(rt, "new")...), decisions()
		var steps []map[string]bool
		b.run(next.Principal(), "", b.plan(next, ""), func() { steps = append(steps, decisions()) })
		for request, after := range decisions() {
			for i, step := range steps {
				if step[request] != before[request] && step[request] != after {
					rt.Fatalf("after step %d, %s is allowed=%t, unlike before and after", i, request, step[request])
				}
			}
		}
	})
}

func TestEveryOperationAndResourceTypeHasKafkasCode(t *testing.T) {
	for name, code := range operations {
		if want, err := kmsg.ParseACLOperation(string(name)); err != nil || code != want {
			t.Errorf("%s is %v", name, code)
		}
	}
	for name, code := range resourceTypes {
		if want, err := kmsg.ParseACLResourceType(string(name)); err != nil || code != want {
			t.Errorf("%s is %v", name, code)
		}
	}
}
