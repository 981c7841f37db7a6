package replicaset

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/pki"
)

// loadTimeout is how long a node may take to load its Secret before CertificatesValid reports it.
const loadTimeout = 5 * time.Minute

// certificateReport describes the stored certificates. It is immutable once planCertificates has returned it.
type certificateReport struct {
	now time.Time
	// authorities has the stored CAs by Secret name, and operator the content of the operator's Secret.
	authorities map[string]*pki.Authority
	operator    map[string][]byte
	// clientTrust has the CAs that clients need, and bundle the same as PEM.
	clientTrust pki.Bundle
	bundle      []byte
	// versions has the resource version of each node's Secret.
	versions map[int32]string
	// lagging has the running nodes that have not confirmed their Secrets.
	lagging []int32
	// unfit names the Secrets with which a restarted pod, or the operator, would not work.
	unfit []string

	// listed has the certificate for each entry of status.tls.certificates.
	listed map[string]*x509.Certificate
	// problems need an administrator, and notices may. notLoaded describes nodes that do not load their Secrets.
	problems, notices, notLoaded []string
	// rotation describes what a change of the cluster CA is waiting for.
	rotation string
}

func (r *certificateReport) problem(format string, args ...any) {
	r.problems = append(r.problems, fmt.Sprintf(format, args...))
}

// list keeps the first certificate to expire under a name.
func (r *certificateReport) list(name string, c *x509.Certificate) {
	if r.listed == nil {
		r.listed = map[string]*x509.Certificate{}
	}
	if other := r.listed[name]; other == nil || c.NotAfter.Before(other.NotAfter) {
		r.listed[name] = c
	}
}

// summarize completes the report with the holders' state.
func (r *certificateReport) summarize(holders []holder, d pki.Distribution, next []pki.Assignment) {
	var deferred time.Time
	changing := false
	if d.CA != nil {
		r.clientTrust = pki.Union(r.clientTrust, d.CA.Roots())
	}
	for i, h := range holders {
		state := d.Holders[i]
		r.clientTrust = pki.Union(r.clientTrust, state.Trust)
		if state.Current != nil {
			r.list(string(h.role()), state.Current.Certificate())
			r.clientTrust = pki.Union(r.clientTrust, state.Current.Roots())
		}
		changing = changing || next[i].AwaitsTrust || len(d.Wanted) > 0 && len(state.Trust) > 0 && !state.Trust.Equal(d.Wanted)
		if at := next[i].DeferredUntil; !at.IsZero() && (deferred.IsZero() || at.Before(deferred)) {
			deferred = at
		}
		if !state.Lagging {
			continue
		}
		r.lagging = append(r.lagging, h.nodeID())
		// A node without a report may only be unreachable, which other conditions cover.
		if h.loaded != nil && r.now.After(state.Written.Add(loadTimeout)) {
			r.notLoaded = append(r.notLoaded, fmt.Sprintf("node %d has not loaded Secret %s: %s", h.nodeID(), h.secret,
				cmp.Or(h.loaded.Error, "check its kubelet, or delete its pod")))
		}
	}
	r.bundle = r.clientTrust.PEM()
	switch {
	case !deferred.IsZero():
		r.rotation = fmt.Sprintf("clients must reload their trust bundle by %s, when the nodes change to a new cluster CA; set spec.tls.clusterCA.rotateAt to change sooner", timestamp(deferred))
	case changing && len(r.lagging) > 0:
		r.rotation = fmt.Sprintf("the cluster CA is changing; waiting for nodes %s to load their Secrets", listIDs(r.lagging))
	case changing:
		r.rotation = "the cluster CA is changing; some certificates still need the previous one"
	}
}

func (r *certificateReport) statuses() (all []hwv1alpha1.CertificateStatus) {
	for _, name := range sortedIDs(r.listed) {
		c := r.listed[name]
		all = append(all, hwv1alpha1.CertificateStatus{Name: name, NotBefore: metav1.NewTime(c.NotBefore), NotAfter: metav1.NewTime(c.NotAfter)})
	}
	return all
}

// condition returns the value of CertificatesValid.
func (r *certificateReport) condition() (status metav1.ConditionStatus, reason, message string) {
	var expired, expiring []string
	for _, name := range sortedIDs(r.listed) {
		switch c := r.listed[name]; {
		case r.now.After(c.NotAfter):
			expired = append(expired, fmt.Sprintf("the %s certificate expired at %s", name, timestamp(c.NotAfter)))
		case r.now.After(pki.ExpiringAt(c)):
			expiring = append(expiring, fmt.Sprintf("the %s certificate expires at %s", name, timestamp(c.NotAfter)))
		}
	}
	message = abridge(slices.Concat(expired, r.problems, r.notLoaded, expiring), "; ")
	switch {
	case len(expired) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateExpired, message
	case len(r.problems) > 0:
		return metav1.ConditionFalse, hwv1alpha1.ReasonCertificateUnavailable, message
	case len(r.unfit) > 0 || r.operator == nil:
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

func (r *certificateReport) warnings() (events []report.Event) {
	messages := r.notices
	if status, reason, message := r.condition(); status == metav1.ConditionFalse {
		messages = append(slices.Clip(messages), reason+": "+message)
	}
	for _, message := range messages {
		events = append(events, report.Event{Reason: hwv1alpha1.EventCertificateProblem, Warning: true, Key: message, Message: message})
	}
	return events
}

func tlsStatus(f facts) *hwv1alpha1.TLSStatus {
	switch {
	case f.tls.stage == "":
		return f.rs.Status.TLS
	case !f.tls.inUse:
		return nil
	case f.tls.certificates == nil:
		return &hwv1alpha1.TLSStatus{Stage: f.tls.stage}
	}
	return &hwv1alpha1.TLSStatus{Stage: f.tls.stage, Certificates: f.tls.certificates.statuses()}
}

func setCertificatesValid(c *report.Conditions, f facts) {
	const condition = hwv1alpha1.ReplicaSetCertificatesValid
	switch {
	case f.tls.certificates != nil:
		status, reason, message := f.tls.certificates.condition()
		c.Set(condition, status, reason, message)
	case specs.FinalStage(f.rs) == hwv1alpha1.TLSOff && tlsStatus(f) == nil:
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonTLSDisabled, "the cluster uses no certificates")
	default:
		c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the certificates have not been checked yet")
	}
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
