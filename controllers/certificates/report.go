package certificates

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/pki"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

const (
	// loadTimeout is how long a node may take to load its Secret before CertificatesValid reports it.
	loadTimeout = 5 * time.Minute
	// pollInterval is how often certificates are checked for renewal, and supplied Secrets are read.
	pollInterval = 30 * time.Second
	// problemInterval replaces pollInterval while a certificate is missing or invalid.
	problemInterval = 5 * time.Second
)

// Report describes the stored certificates. It must not be modified.
type Report struct {
	// Authorities has the stored CAs by Secret name, and Operator the content of the operator's Secret.
	Authorities map[string]*pki.Authority
	Operator    map[string][]byte
	// Bundle has the CAs that clients need, as PEM.
	Bundle []byte
	// Versions has the resource version of each node's Secret.
	Versions map[int32]string
	// Lagging has the running nodes that have not confirmed their Secrets.
	Lagging []int32
	// Problems need an administrator.
	Problems []string
	// MissingRouteHosts has a host for each broker and routed listener whose stored certificate lacks one.
	MissingRouteHosts []RouteHost

	now         time.Time
	clientTrust pki.Bundle
	// unfit names the Secrets with which a restarted pod, or the operator, would not work.
	unfit []string
	// listed has the certificate for each entry of status.tls.certificates.
	listed map[string]*x509.Certificate
	// notices may need an administrator. notLoaded describes nodes that do not load their Secrets.
	notices, notLoaded []string
	// rotation describes what a change of the cluster CA is waiting for.
	rotation string
}

func (r *Report) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// list keeps the first certificate to expire under a name.
func (r *Report) list(name string, c *x509.Certificate) {
	if r.listed == nil {
		r.listed = map[string]*x509.Certificate{}
	}
	r.listed[name] = firstToExpire(r.listed[name], c)
}

// summarize completes the report with the holders' state.
func (r *Report) summarize(holders []Holder, d pki.Distribution, next []pki.Assignment) {
	var deferred time.Time
	var awaited []string
	changing := false
	if d.CA != nil {
		r.clientTrust = pki.Union(r.clientTrust, d.CA.Roots())
	}
	for i, h := range holders {
		state := d.Holders[i]
		r.clientTrust = pki.Union(r.clientTrust, state.Trust)
		if state.Current != nil {
			r.list(string(h.role()), state.Current.Certificate())
			if d.CA == nil {
				r.listIssuer("cluster-ca", state.Current.Chain, state.Trust)
			}
			r.clientTrust = pki.Union(r.clientTrust, state.Current.Roots())
		}
		changing = changing || next[i].AwaitsTrust || len(d.Wanted) > 0 && len(state.Trust) > 0 && !state.Trust.Equal(d.Wanted)
		if at := next[i].DeferredUntil; !at.IsZero() && (deferred.IsZero() || at.Before(deferred)) {
			deferred = at
		}
		if !state.Lagging {
			continue
		}
		r.Lagging, awaited = append(r.Lagging, h.nodeID()), append(awaited, fmt.Sprint("node ", h.nodeID()))
		// A node without a report may only be unreachable, which other conditions cover.
		if h.loaded != nil && r.now.After(state.Written.Add(loadTimeout)) {
			r.notLoaded = append(r.notLoaded, fmt.Sprintf("node %d has not loaded Secret %s: %s", h.nodeID(), h.Secret,
				cmp.Or(h.loaded.Error, "check its kubelet, or delete its pod")))
		}
	}
	r.Bundle = r.clientTrust.PEM()
	switch {
	case !deferred.IsZero():
		r.rotation = fmt.Sprintf("clients must reload their trust bundle by %s, when the nodes change to a new cluster CA; set spec.tls.clusterCA.rotateAt to change sooner", timestamp(deferred))
	case changing && len(r.Lagging) > 0:
		r.rotation = fmt.Sprintf("the cluster CA is changing; waiting for %s to load their Secrets", abridge(awaited, ", "))
	case changing:
		r.rotation = "the cluster CA is changing; some certificates still need the previous one"
	}
}

// Unfit lists the Secrets with which a restarted pod, or the operator, would not work. It is empty if there are none.
func (r *Report) Unfit() string { return abridge(r.unfit, ", ") }

// PollInterval is how often to check the certificates and to read the supplied Secrets.
func (r *Report) PollInterval() time.Duration {
	if len(r.Problems) > 0 {
		return problemInterval
	}
	return pollInterval
}

// NextCheck returns when the passing of time may next require an action.
func (r *Report) NextCheck(rs *resolved.ReplicaSet, now time.Time) time.Time {
	next := now.Add(r.PollInterval())
	for _, ca := range []*hwv1alpha1.CertificateAuthority{specs.TLS(rs).ClusterCA, specs.TLS(rs).ClientsCA} {
		schedule := scheduleOf(ca)
		for _, at := range []time.Time{schedule.RotateAt, schedule.RevokeAt} {
			if at = at.Add(time.Second); at.After(now) && at.Before(next) {
				next = at
			}
		}
	}
	return next
}

// Statuses returns status.tls.certificates.
func (r *Report) Statuses() (all []hwv1alpha1.CertificateStatus) {
	for _, name := range slices.Sorted(maps.Keys(r.listed)) {
		c := r.listed[name]
		all = append(all, hwv1alpha1.CertificateStatus{Name: name, NotBefore: metav1.NewTime(c.NotBefore), NotAfter: metav1.NewTime(c.NotAfter)})
	}
	const schemaLimit = 32 // Only earlier listeners together with those of the spec can exceed it.
	return all[:min(len(all), schemaLimit)]
}

// Condition returns the value of CertificatesValid.
func (r *Report) Condition() (status metav1.ConditionStatus, reason, message string) {
	var expired, expiring []string
	for _, name := range slices.Sorted(maps.Keys(r.listed)) {
		switch c := r.listed[name]; {
		case r.now.After(c.NotAfter):
			expired = append(expired, fmt.Sprintf("the %s certificate expired at %s", name, timestamp(c.NotAfter)))
		case r.now.After(pki.ExpiringAt(c)):
			expiring = append(expiring, fmt.Sprintf("the %s certificate expires at %s", name, timestamp(c.NotAfter)))
		}
	}
	message = abridge(slices.Concat(expired, r.Problems, r.notLoaded, expiring), "; ")
	switch {
	case len(expired) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateExpired, message
	case len(r.Problems) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateUnavailable, message
	case len(r.unfit) > 0 || r.Operator == nil:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateUnavailable, "the operator has not written valid certificates to Secrets " + abridge(r.unfit, ", ")
	case len(r.notLoaded) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateNotLoaded, message
	case len(expiring) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateExpiring, message + "; renew it at its source"
	case r.rotation != "":
		return metav1.ConditionTrue, hwv1alpha1.ReasonCARotating, r.rotation
	}
	return metav1.ConditionTrue, hwv1alpha1.ReasonCertificatesCurrent, "all certificates are valid, and none is overdue for renewal"
}

// Warnings returns an event for each thing that may need an administrator.
func (r *Report) Warnings() (events []report.Event) {
	messages := r.notices
	if status, reason, message := r.Condition(); status == metav1.ConditionFalse {
		messages = append(slices.Clip(messages), reason+": "+message)
	}
	for _, message := range messages {
		events = append(events, report.Event{Reason: hwv1alpha1.EventCertificateProblem, Warning: true, Key: message, Message: message})
	}
	return events
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// abridge joins the first items and counts the rest.
func abridge(items []string, separator string) string {
	const shown = 5
	if len(items) > shown {
		items = append(items[:shown:shown], fmt.Sprintf("and %d more", len(items)-shown))
	}
	return strings.Join(items, separator)
}
