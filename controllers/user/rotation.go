package user

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/release"
)

// rotate applies a rotation to the result of choosePassword, given the password in the Secret. It is the only origin of an
// overlap, so every other change of a password, such as the deletion of the Secret, revokes the old one.
func (o *observed) rotate(u *hwv1alpha1.User, c chosenCredentials, current string, r rotation) chosenCredentials {
	c.served = r.ifKept
	if r.generate && c.rejected.reason == "" {
		c.password, c.issued = rand.Text(), "a generated password"
	}
	if c.issued == "" {
		return c
	}
	c.served = r.ifReplaced
	held := chosenCredentials{credentials: credentials{password: current}, served: r.ifKept}
	switch {
	case r.overlap == 0 || checkPassword(current) != nil:
		return c
	case !o.knowsMetadata():
		held.waiting = "the rotation waits for the cluster's metadata; see the ReplicaSet"
	case !o.stored.heldBy(u) || len(o.predecessors()) > 0:
		if u.Spec.Authentication.PasswordSecretRef != nil {
			return c // A predecessor's password must not gain the User's permissions.
		}
		held.waiting = "the rotation waits until the User manages its principal"
	case !release.PasswordOverlaps.Enabled(o.state.Image):
		held.waiting = "the rotation waits until the ReplicaSet has format version 5 or later; raise or remove its spec.formatVersion, or use an overlap of 0s to revoke the old password instead"
		o.recheckAfter(afterRejection)
	default:
		c.replaced = current
		return c
	}
	return held
}

// overlapStep changes a credential under its present salt.
type overlapStep struct {
	access.Overlap
	of *metadata.UserScramCredentialRecord
	// replace is false if the current password stays.
	replace bool
}

func (s *overlapStep) send(ctx context.Context, admin cluster.Access, password string) (err error) {
	upsertion := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: s.of.Name, Mechanism: s.of.Mechanism, Salt: s.of.Salt, Iterations: s.of.Iterations}
	if s.replace {
		if upsertion, err = salted(s.of.Name, password, s.of.Mechanism, s.of.Salt, s.of.Iterations); err != nil {
			return err
		}
	}
	s.AddTo(&upsertion)
	return admin.SetScramCredential(ctx, upsertion)
}

func (s *overlapStep) String() string {
	if len(s.StoredKey) == 0 {
		return "revoked the old password"
	}
	return "the old password stays valid until " + time.UnixMilli(s.UntilMs).UTC().Format(time.RFC3339)
}

// planRotation adds the next password to each credential that has the replaced one. That may already be its previous
// password, if an earlier attempt ended before it wrote the Secret.
func planRotation(have stored, replaced, next verifier, now time.Time, overlap time.Duration) (p plan) {
	for _, mechanism := range mechanisms {
		credential := have.credentials[mechanism]
		if credential == nil || next(credential) {
			continue
		}
		passwords := access.StoredPasswords(credential)
		if i := slices.IndexFunc(passwords, replaced); i >= 0 {
			p = append(p, step{overlap: &overlapStep{of: credential, replace: true, Overlap: access.Overlap{
				AtMs: now.UnixMilli(), StoredKey: passwords[i].StoredKey, UntilMs: now.Add(overlap).UnixMilli(),
			}}})
		}
	}
	return p
}

// planOverlap gives an overlap in progress a length, unless that is nil. It removes the keys of an expired password, so that
// neither a longer overlap nor a clock that is set back revives it. ended is the result of endedOverlap.
func planOverlap(have stored, now time.Time, length *time.Duration, ended string) (p plan) {
	for _, mechanism := range mechanisms {
		credential := have.credentials[mechanism]
		if !access.Overlaps(credential) {
			continue
		}
		r := credential.Rotation
		want, until := access.Overlap{AtMs: r.AtMs}, r.UntilMs
		if length != nil {
			until = r.AtMs + length.Milliseconds()
		}
		if until > r.AtMs && now.UnixMilli() < min(until, r.UntilMs) && ended != fmt.Sprint(r.AtMs) {
			want.StoredKey, want.UntilMs = r.StoredKey, until
		}
		if want.UntilMs != r.UntilMs || !bytes.Equal(want.StoredKey, r.StoredKey) {
			p = append(p, step{overlap: &overlapStep{of: credential, Overlap: want}})
		}
	}
	return p
}

// endedOverlap returns the next served.ended, which is stored before the old password is revoked.
func endedOverlap(have stored, now time.Time, length *time.Duration, recorded string) string {
	for _, s := range planOverlap(have, now, length, recorded) {
		if len(s.overlap.StoredKey) == 0 {
			return fmt.Sprint(s.overlap.AtMs)
		}
	}
	return recorded
}

// beginOverlap makes the brokers accept the new password, and returns a remark for the event. It precedes the write of the
// Secret, so that no client reads a password that the cluster does not have.
func (r *Reconciler) beginOverlap(ctx context.Context, o *observed, c chosenCredentials, overlap time.Duration) (string, error) {
	replaced, next := r.derivations.verifier(c.replaced), r.derivations.verifier(c.password)
	sent, err := o.converge(ctx, c.password, func(have stored) plan { return planRotation(have, replaced, next, o.now, overlap) })
	return ifSet(sent.String(), "; "+sent.String()), err
}

// oldPassword returns the next status.oldPassword, and schedules a reconciliation for its end.
func (o *observed) oldPassword(u *hwv1alpha1.User) *hwv1alpha1.OldPasswordStatus {
	status := u.Status.OldPassword
	if o.reachable() {
		status = nil
		if o.stored.heldBy(u) {
			book := o.connection.Facts()
			status = overlapStatus(o.state.Image, o.stored, func(broker ident.NodeID) nodeapi.PasswordOverlap {
				return book.Overlap(nameOf(o.principal), broker)
			})
		}
	}
	if status == nil || !o.now.Before(status.ValidUntil.Time) {
		return nil
	}
	o.recheckAfter(status.ValidUntil.Sub(o.now))
	return status
}

// overlapStatus sums the reports of the active brokers.
func overlapStatus(image *metadata.Image, have stored, report func(ident.NodeID) nodeapi.PasswordOverlap) *hwv1alpha1.OldPasswordStatus {
	i := slices.IndexFunc(mechanisms, func(mechanism int8) bool { return access.Overlaps(have.credentials[mechanism]) })
	if i < 0 {
		return nil
	}
	rotation := have.credentials[mechanisms[i]].Rotation
	// The API has whole seconds. The end is rounded up, so that it follows the expiry.
	status := &hwv1alpha1.OldPasswordStatus{ReplacedAt: metav1.Unix(rotation.AtMs/1000, 0), ValidUntil: metav1.Unix((rotation.UntilMs+999)/1000, 0)}
	var sum nodeapi.PasswordOverlap
	for broker := range image.Brokers() {
		switch use := report(broker.ID); {
		case broker.Fenced:
		case use.RotatedAtMs != rotation.AtMs:
			status.UnreportedBrokers = append(status.UnreportedBrokers, int32(broker.ID))
		default:
			sum.Add(use.Connections, use.Clients...)
			if use.LastLogin.After(sum.LastLogin) {
				sum.LastLogin = use.LastLogin
			}
		}
	}
	if !sum.LastLogin.Before(status.ReplacedAt.Time) { // An earlier one was of the previous rotation.
		status.LastLoginAt = new(metav1.NewTime(sum.LastLogin))
	}
	status.Connections = sum.Connections
	for _, c := range sum.Clients {
		status.Clients = append(status.Clients, hwv1alpha1.OldPasswordClient(c))
	}
	return status
}
