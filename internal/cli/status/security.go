package status

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Security has the ReplicaSet's conditions of the same names. They are absent until the operator reports them.
type Security struct {
	Secured           metav1.Condition `json:"secured,omitzero"`
	CertificatesValid metav1.Condition `json:"certificatesValid,omitzero"`
	// FirstToExpire is absent without spec.tls.
	FirstToExpire *hwv1alpha1.CertificateStatus `json:"firstToExpire,omitempty"`
}

func security(rs *resolved.ReplicaSet) Security {
	s := Security{Secured: condition(rs, hwv1alpha1.ReplicaSetSecured), CertificatesValid: condition(rs, hwv1alpha1.ReplicaSetCertificatesValid)}
	if tls := rs.Status.TLS; tls != nil && len(tls.Certificates) > 0 {
		s.FirstToExpire = new(slices.MinFunc(tls.Certificates, func(a, b hwv1alpha1.CertificateStatus) int { return a.NotAfter.Compare(b.NotAfter.Time) }))
	}
	return s
}

func (l layout) access(w io.Writer, r *Report) {
	// The default listener has no port in the status.
	if len(r.Listeners) == 0 || r.Listeners[0].Port == 0 {
		session.Field(w, "Bootstrap", cmp.Or(r.Bootstrap, session.None))
	}
	for _, listener := range r.Listeners {
		if listener.Port == 0 {
			continue
		}
		text := fmt.Sprintf("%s at %s (%s)", listener.Name, cmp.Or(listener.Bootstrap, fmt.Sprint("port ", listener.Port)), session.DescribeSecurity(listener.Security))
		if listener.State != hwv1alpha1.ListenerReady {
			text += ": " + string(listener.State)
		}
		session.Field(w, "Listener", l.shorten(text))
	}
	switch c := r.Security.Secured; {
	case c.Status == metav1.ConditionTrue:
		session.Field(w, "Secured", "yes")
	case c.Reason == hwv1alpha1.ReasonTLSDisabled:
		session.Field(w, "Secured", "no ("+c.Reason+")")
	case c.Status != "":
		session.Field(w, "Secured", l.shorten(fmt.Sprintf("no (%s): %s", c.Reason, c.Message)))
	}
	if c := r.Security.CertificatesValid; c.Status != "" && c.Reason != hwv1alpha1.ReasonTLSDisabled {
		text := map[metav1.ConditionStatus]string{metav1.ConditionTrue: "valid", metav1.ConditionFalse: "not valid"}[c.Status]
		text = fmt.Sprintf("certificates %s (%s)", cmp.Or(text, "unknown"), c.Reason)
		if first := r.Security.FirstToExpire; first != nil {
			text += fmt.Sprintf("; first expiry %s (%s)", first.NotAfter.UTC().Format(time.RFC3339), first.Name)
		}
		session.Field(w, "TLS", text)
	}
}
