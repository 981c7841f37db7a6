package pki

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// world is a cluster whose Secrets, nodes and clock a test advances one at a time.
type world struct {
	*testing.T
	now    time.Time
	policy AuthorityPolicy
	state  AuthorityState
	// issuer, if set, supplies ready-made certificates in place of the policy's CA.
	issuer *Authority
	// secrets has what is stored, and loaded what each node uses.
	secrets, loaded []Holder
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, now: epoch, policy: AuthorityPolicy{Name: "test", Lifetime: 300 * day}}
	for id := range 3 {
		w.secrets = append(w.secrets, Holder{Request: nodeRequest(id), Dialed: nodeRequest(id).Hosts})
	}
	w.reconcile(all)
	w.loaded = append(w.loaded, w.secrets...)
	return w
}

func all(int) bool { return true }

func (w *world) lagging(i int) bool {
	return w.loaded != nil && (w.loaded[i].Current != w.secrets[i].Current || !w.loaded[i].Trust.Equal(w.secrets[i].Trust))
}

// reconcile writes the selected Secrets, and reports whether any had to change.
func (w *world) reconcile(written func(int) bool) (changed bool, next []Assignment) {
	d := Distribution{Holders: w.secrets, Schedule: w.policy.Schedule}
	w.state.Published = nil
	for i, h := range w.secrets {
		w.secrets[i].Lagging, w.state.Published = w.lagging(i), Union(w.state.Published, h.Trust)
	}
	if w.issuer != nil {
		d.Wanted = w.issuer.Trusted()
	} else {
		ca, _, err := w.policy.Next(w.now, w.state)
		if err != nil {
			w.Fatal(err)
		}
		w.state.Stored, w.state.Remembered, d.CA, d.Wanted = ca, ca, ca, ca.Trusted()
	}
	next = d.Next(w.now)
	for i, a := range next {
		if a.Err != nil {
			w.Fatal(a.Err)
		}
		if h := &w.secrets[i]; a.Pair != h.Current || !a.Trust.Equal(h.Trust) {
			if changed = true; written(i) {
				h.Current, h.Trust, h.Written = a.Pair, a.Trust, w.now
			}
		}
	}
	return changed, next
}

// load gives a node its Secret, and fails if it and another node then reject each other.
func (w *world) load(i int) {
	w.Helper()
	if !w.lagging(i) {
		return
	}
	w.loaded[i] = w.secrets[i]
	for j, other := range w.loaded {
		if w.loaded[i].Current.Verify(w.now, other.Trust) != nil || other.Current.Verify(w.now, w.loaded[i].Trust) != nil {
			w.Fatalf("nodes %d and %d cannot connect at %s", i, j, w.now)
		}
	}
}

// settle runs until nothing changes, and returns the last decision.
func (w *world) settle() []Assignment {
	w.Helper()
	for range 8 {
		for i := range w.secrets {
			w.load(i)
		}
		if changed, next := w.reconcile(all); !changed {
			return next
		}
	}
	w.Fatal("the Secrets keep changing")
	return nil
}

func (w *world) supply(issuer *Authority) {
	w.issuer = issuer
	for i := range w.secrets {
		w.secrets[i].Supplied = must(issuer.Issue(w.now, w.secrets[i].Request))
	}
}

func (w *world) expectOnly(ca *Authority) {
	w.Helper()
	for i, h := range w.secrets {
		if !h.Trust.Equal(ca.Chain[:1]) || !ca.issued(h.Current) {
			w.Errorf("node %d trusts %d CAs and has a certificate from %s; want only %s", i, len(h.Trust), h.Current.Certificate().Issuer, ca)
		}
	}
}

func (w *world) expectClientWorks(bundle Bundle) {
	w.Helper()
	for i, h := range w.secrets {
		if err := h.Current.Verify(w.now, bundle); err != nil {
			w.Fatalf("a client with the original bundle rejects node %d at %s: %v", i, w.now, err)
		}
	}
}

func TestNodesStayConnectedInAnyOrderOfWritesAndLoads(t *testing.T) {
	changes := []func(*world){
		func(w *world) { w.policy.RotateAt = w.now },
		func(w *world) { w.policy.RevokeAt = w.now },
		func(w *world) { w.state.Stored = nil },
		func(w *world) { w.state = AuthorityState{} },
		func(w *world) { w.policy.External, w.policy.Supplied = true, foreignCA(nil, nil).KeyPair },
		func(w *world) { w.issuer, w.policy.External = nil, false },
		func(w *world) { w.supply(foreignCA(nil, nil)) },
	}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t)
			for range 60 { // 60 s in all, which is within RevocationGrace
				w.now = w.now.Add(time.Second)
				switch n := random.IntN(10); {
				case n == 0:
					changes[random.IntN(len(changes))](w)
				case n < 4:
					w.reconcile(func(int) bool { return random.IntN(3) > 0 })
				default:
					w.load(random.IntN(len(w.secrets)))
				}
			}
			w.policy.RotateAt, w.now = w.now, w.now.Add(time.Second)
			if w.settle(); w.issuer != nil {
				w.expectOnly(w.issuer)
			} else {
				w.expectOnly(w.state.Stored)
			}
		})
	}
}

func TestAClientWorksUntilItsOriginalCAExpires(t *testing.T) {
	w := newWorld(t)
	original := w.state.Stored
	for ; w.now.Before(original.Certificate().NotAfter); w.now = w.now.Add(5 * day) {
		w.settle()
		w.expectOnly(w.state.Stored)
		w.expectClientWorks(original.Trusted())
		if c := w.secrets[0].Current.Certificate(); w.now.After(ExpiringAt(c)) {
			t.Fatalf("at %s, a certificate that expires at %s has not been renewed", w.now, c.NotAfter)
		}
	}
	if w.state.Stored.Certificate().Equal(original.Certificate()) {
		t.Error("the CA was never replaced")
	}
}

func TestAnUnrelatedCAIsAnnouncedBeforeItIsUsed(t *testing.T) {
	w := newWorld(t)
	original := w.state.Stored.Trusted()
	w.state, w.now = AuthorityState{}, epoch.Add(60*day)
	deadline := w.settle()[0].DeferredUntil
	if want := epoch.Add(90 * day * 3 / 4); !deadline.Equal(want) || !w.secrets[0].Trust.Has(w.state.Stored.Certificate()) {
		t.Fatalf("got the deadline %s and %d trusted CAs; want %s and both CAs", deadline, len(w.secrets[0].Trust), want)
	}
	w.expectClientWorks(original)
	w.now = deadline
	w.settle()
	w.expectOnly(w.state.Stored)
}

func TestAnIntermediateUnderTheSameRootIsUsedImmediately(t *testing.T) {
	w, root := newWorld(t), foreignCA(nil, nil)
	w.policy.External, w.policy.Supplied, w.policy.RotateAt, w.now = true, foreignCA(root, nil).KeyPair, epoch, epoch.Add(day)
	w.settle()
	w.policy.Supplied = foreignCA(root, nil).KeyPair
	w.settle()
	w.expectOnly(w.state.Stored)
	w.expectClientWorks(root.Trusted())
}

func TestOnlyARevocationStopsWaitingForANode(t *testing.T) {
	for _, revoke := range []bool{false, true} {
		w := newWorld(t)
		old := w.state.Stored.Certificate()
		if w.policy.RotateAt, w.now = epoch, epoch.Add(day); revoke {
			w.policy.RevokeAt = epoch
		}
		w.reconcile(all)
		w.load(0)
		w.load(1)
		for _, c := range []struct {
			wait    time.Duration
			trusted bool
		}{{RevocationGrace - time.Second, true}, {time.Second, !revoke}, {time.Second, !revoke}} {
			w.now = w.now.Add(c.wait)
			if w.reconcile(all); w.secrets[0].Trust.Has(old) != c.trusted {
				t.Errorf("revoke=%t, at %s: the old CA should be trusted: %t", revoke, w.now, c.trusted)
			}
		}
	}
}

func TestALaggingNodeDoesNotMakeAllCertificatesExpire(t *testing.T) {
	w := newWorld(t)
	w.state, w.now = AuthorityState{}, epoch.Add(70*day)
	w.reconcile(all)
	if _, next := w.reconcile(all); !next[0].AwaitsTrust {
		t.Error("a certificate is replaced before any node trusts its CA")
	}
	w.now = epoch.Add(82 * day)
	if w.reconcile(all); !w.state.Stored.issued(w.secrets[0].Current) {
		t.Error("a certificate that is about to expire is kept")
	}
}

func TestExpiredCertificatesAreReplacedWithoutWaiting(t *testing.T) {
	for _, age := range []time.Duration{91 * day, 301 * day} {
		w := newWorld(t)
		w.now, w.loaded = epoch.Add(age), make([]Holder, len(w.secrets))
		w.reconcile(all)
		w.expectOnly(w.state.Stored)
		w.expectClientWorks(w.secrets[0].Trust)
	}
}
