package operate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

var errReplaced = errors.New("another client has replaced or removed the request; check the User's status.oldPassword, and try again")

// rotation has the flags of the rotate command.
type rotation struct {
	// overlap is empty for the default.
	overlap       hwv1alpha1.Duration
	finish, force bool
}

// validate also sets the overlap of --finish.
func (r *rotation) validate() error {
	switch overlap, err := cmp.Or(r.overlap, defaultOverlap).Parse(); {
	case err != nil || overlap < 0 || overlap > access.MaxOverlap || strings.ContainsAny(string(r.overlap), ".+"), overlap%time.Second != 0:
		return session.Usagef("--overlap=%q is invalid; use whole numbers from 0s to 30d, such as 90m or 7d", r.overlap)
	case overlap == 0 || r.finish:
		r.overlap = noOverlap
	}
	return nil
}

const (
	noOverlap      hwv1alpha1.Duration = "0s"
	defaultOverlap hwv1alpha1.Duration = "24h"
)

// overlapFor returns the flag's overlap, or else the User's.
func (r rotation) overlapFor(u *hwv1alpha1.User) hwv1alpha1.Duration {
	if r.overlap == "" && u.PasswordOverlap() > 0 {
		return u.Spec.Authentication.Rotation.Overlap
	}
	return cmp.Or(r.overlap, defaultOverlap)
}

// apply returns the User with the command in its annotation, or why that would cut off clients.
func (r rotation) apply(u *hwv1alpha1.User, now time.Time) (*hwv1alpha1.User, error) {
	old, generated := u.Status.OldPassword, u.Spec.Authentication.PasswordSecretRef == nil
	switch {
	case u.Spec.Authentication.Type != hwv1alpha1.UserPassword:
		return nil, fmt.Errorf("it has the type %s; the operator renews certificates itself, and deleting the User revokes its access", u.Spec.Authentication.Type)
	case r.force, r.overlap == noOverlap && !r.finish:
	case !u.Observed():
		return nil, errors.New("the operator has not applied its last change yet; check that the operator runs, or pass --force")
	case r.finish && old == nil:
		return nil, errors.New("no rotation is in progress, so only the current password is valid; omit --finish to start one")
	case r.finish && old.Connections > 0:
		return nil, fmt.Errorf("the old password has %s; restart those clients, or pass --force", describeUse(old))
	case r.finish && len(old.UnreportedBrokers) > 0:
		return nil, fmt.Errorf("the clients of %s are not known yet; try again, or pass --force", session.Brokers(old.UnreportedBrokers, "and"))
	case !r.finish && old != nil && generated:
		return nil, fmt.Errorf("the last rotation overlaps until %s, and another would revoke its old password; run --finish first, or pass --force",
			old.ValidUntil.UTC().Format(time.RFC3339))
	}
	last := u.Status.ObservedRotation
	if previous, found := u.RotationCommand(); found {
		last = &previous.RequestedAt
	}
	command := hwv1alpha1.RotationCommand{RequestedAt: metav1.NewTime(NextTimestamp(last, now)), Overlap: r.overlapFor(u), Finish: r.finish}
	text, _ := json.Marshal(command) // Its fields always encode.
	u = u.DeepCopy()
	metav1.SetMetaDataAnnotation(&u.ObjectMeta, hwv1alpha1.RotationAnnotation, string(text))
	return u, nil
}

func describeUse(old *hwv1alpha1.OldPasswordStatus) string {
	clients := make([]string, len(old.Clients))
	for i, c := range old.Clients {
		clients[i] = fmt.Sprintf("%q at %s", c.ID, c.Host)
	}
	return fmt.Sprintf("%s, from %s", session.Count(old.Connections, "open connection"), strings.Join(clients, ", "))
}

// RotationReport is the output of rotate.
type RotationReport struct {
	Namespace string `json:"namespace"`
	User      string `json:"user"`
	Principal string `json:"principal"`
	Secret    string `json:"secret"`
	// Source is the Secret in passwordSecretRef, if there is one.
	Source string `json:"source,omitempty"`
	// NewPassword is set if the operator generates a password.
	NewPassword bool                `json:"newPassword"`
	Overlap     hwv1alpha1.Duration `json:"overlap"`
	DryRun      bool                `json:"dryRun,omitempty"`
	// State is empty for a dry run. Message is the cause of TimedOut, or else a problem of the User that did not prevent the rotation.
	State       State                         `json:"state,omitempty"`
	Message     string                        `json:"message,omitempty"`
	OldPassword *hwv1alpha1.OldPasswordStatus `json:"oldPassword,omitempty"`

	// finish is set for --finish.
	finish bool
}

func (r rotation) report(u *hwv1alpha1.User) RotationReport {
	report := RotationReport{
		Namespace: u.Namespace, User: u.Name, Principal: u.Principal(), Secret: u.SecretName(), Overlap: r.overlapFor(u),
		OldPassword: u.Status.OldPassword,
	}
	if ref := u.Spec.Authentication.PasswordSecretRef; ref != nil {
		report.Source = string(ref.Name)
	}
	report.NewPassword, report.finish = report.Source == "" && !r.finish, r.finish
	return report
}

func (r RotationReport) write(w io.Writer, suggest func(...string) string) {
	line := func(format string, args ...any) { fmt.Fprintln(w, session.Text(fmt.Sprintf(format, args...))) }
	switch {
	case r.State == TimedOut:
		line("The change of User %s is requested, but not confirmed: %s.", r.User, r.Message)
		line("Assume that its old password is still valid, and check it with kubectl describe hwu %s -n %s", r.User, r.Namespace)
		return
	case r.DryRun:
		line("Dry run; nothing has changed. The result would be:")
	}
	if r.NewPassword {
		line("Secret %s has a new password for %s.", r.Secret, r.Principal)
	} else {
		line("The current password of %s is unchanged, and valid.", r.Principal)
	}
	switch {
	case r.Overlap == noOverlap, !r.DryRun && r.OldPassword == nil:
		line("No other password is valid, and connections with one are closed.")
	case r.DryRun && r.NewPassword:
		line("The old password stays valid for %s.", r.Overlap)
	case !r.DryRun:
		line("The old password stays valid until %s. Restart its clients, check that none is left, and revoke it:",
			r.OldPassword.ValidUntil.UTC().Format(time.RFC3339))
		line("  kubectl get hwu %s -n %s -o jsonpath='{.status.oldPassword}'", r.User, r.Namespace)
		line("  %s", suggest("rotate", r.User, "--finish"))
	}
	if r.Message != "" {
		line("The operator rejects another part of the User: %s", r.Message)
	}
	switch {
	case r.Source == "", r.finish:
	case r.Overlap == noOverlap:
		line("To replace the current password, change Secret %s within 24h. That change revokes the old one immediately.", r.Source)
	default:
		line("To replace the current password, change Secret %s within 24h. That change leaves the old one valid for %s.", r.Source, r.Overlap)
	}
}
