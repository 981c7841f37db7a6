package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// backdate makes a new certificate valid on hosts whose clocks are behind.
	backdate = 5 * time.Minute
	// maxWarning limits how long before its expiry a certificate counts as expiring.
	maxWarning = 30 * 24 * time.Hour
	// organization is in the subject of the CAs that this package generates.
	organization = "Highwater"
)

// generated reports whether this package created the CA.
func generated(ca *x509.Certificate) bool {
	return slices.Equal(ca.Subject.Organization, []string{organization}) && ca.Subject.SerialNumber != "" && isRoot(ca)
}

// createdAt returns when a CA was created, to the second.
func createdAt(ca *x509.Certificate) time.Time {
	if generated(ca) {
		return issuedAt(ca)
	}
	return ca.NotBefore
}

// issuedAt returns when this package issued a certificate, to the second.
func issuedAt(c *x509.Certificate) time.Time { return c.NotBefore.Add(backdate) }

// covers reports whether a request for the time at has come into force and applies to something that was created at
// created. The request waits for the next second, so that it never applies to the replacement.
func covers(now, at, created time.Time) bool {
	return !at.IsZero() && now.Truncate(time.Second).After(at) && !created.After(at)
}

// whenLeft returns the time at which 1/n of a certificate's lifetime is left. A lifetime that was shortened after the
// certificate had been issued applies to it too.
func whenLeft(c *x509.Certificate, lifetime time.Duration, n time.Duration) time.Time {
	lifetime = min(lifetime, c.NotAfter.Sub(issuedAt(c)))
	return issuedAt(c).Add(lifetime - lifetime/n)
}

// ExpiringAt returns the time from which a certificate's renewal is overdue: when a fifth of its validity or 30 days
// are left, whichever is later. The alerts in config/prometheus use the same rule.
func ExpiringAt(c *x509.Certificate) time.Time {
	return c.NotAfter.Add(-min(c.NotAfter.Sub(c.NotBefore)/5, maxWarning))
}

// CheckValidity returns an error if a certificate has expired or is not valid yet.
func CheckValidity(now time.Time, c *x509.Certificate) error {
	switch {
	case now.Before(c.NotBefore):
		return fmt.Errorf("is not valid until %s", c.NotBefore.UTC().Format(time.RFC3339))
	case now.After(c.NotAfter):
		return fmt.Errorf("expired at %s", c.NotAfter.UTC().Format(time.RFC3339))
	}
	return nil
}

// stableError removes the current time from a verification error, which may end up in a status.
func stableError(err error) error {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return fmt.Errorf("the certificate %q is valid only from %s to %s", invalid.Cert.Subject,
			invalid.Cert.NotBefore.UTC().Format(time.RFC3339), invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	}
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("no valid chain leads from %q to a trusted CA", unknown.Cert.Subject)
	}
	return err
}
