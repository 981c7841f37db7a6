package certificates

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Input is everything that Next depends on.
type Input struct {
	ReplicaSet *resolved.ReplicaSet
	Now        time.Time
	Holders    []Holder
	// Secrets has the Secrets under the operator's names, and Supplied those that the spec names.
	Secrets, Supplied map[string]*corev1.Secret
	// Remembered has the last Report.Authorities, which cross-sign the successor of a deleted CA.
	Remembered map[string]*pki.Authority
}

// SuppliedNames returns the names of the Secrets that the spec refers to, in order.
func (in Input) SuppliedNames() (names []string) {
	add := func(references ...*hwv1alpha1.SecretReference) {
		for _, reference := range references {
			if reference != nil {
				names = append(names, string(reference.Name))
			}
		}
	}
	for _, ca := range []*hwv1alpha1.CertificateAuthority{specs.TLS(in.ReplicaSet).ClusterCA, specs.TLS(in.ReplicaSet).ClientsCA} {
		if ca != nil {
			add(ca.Secret)
		}
	}
	for _, l := range in.ReplicaSet.EffectiveListeners() {
		add(l.Certificate, l.ClientCA)
		if l.Issuer != nil {
			add(&l.Issuer.Secret, l.Issuer.KeySecret)
		}
		if l.OIDC != nil && l.OIDC.CA != nil {
			add(&l.OIDC.CA.SecretReference)
		}
	}
	for _, h := range in.Holders {
		add(h.source)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Fingerprint changes with everything except the time. suppliedAt, when Supplied was read, stands for its content.
func (in Input) Fingerprint(suppliedAt time.Time) (sum [sha256.Size]byte) {
	hash := sha256.New()
	fmt.Fprintln(hash, in.ReplicaSet.Generation, suppliedAt.UnixNano())
	for _, l := range in.ReplicaSet.EffectiveListeners() { // They also change when a maintenance window opens.
		fmt.Fprintln(hash, specs.Served(l))
	}
	for _, name := range slices.Sorted(maps.Keys(in.Secrets)) {
		fmt.Fprintln(hash, name, in.Secrets[name].ResourceVersion)
	}
	for _, h := range in.Holders {
		fmt.Fprintln(hash, h.Secret, h.request.Hosts, h.dialed, h.hasPod, h.listenerHosts, h.issuedHosts, h.served, h.observed)
		if h.loaded != nil {
			fmt.Fprintln(hash, h.loaded.Certificate, h.loaded.CAs, h.loaded.Error)
		}
	}
	return [sha256.Size]byte(hash.Sum(nil))
}
