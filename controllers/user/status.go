package user

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// rejection is a reason for Accepted to be False. The zero value is none.
type rejection struct {
	reason, message string
	// response is the API server's error behind a ResourceRejected.
	response error
}

func reject(reason, format string, args ...any) rejection {
	return rejection{reason: reason, message: fmt.Sprintf(format, args...)}
}

// outcome is the result of reconciling one User.
type outcome struct {
	rejected rejection
	// pending describes what the operator waits for.
	pending string
	// held describes the omitted fields that stay in force.
	held string
	// ineffective is why the ACLs, although they are applied, have no effect.
	ineffective error
	// unreachable means that the cluster could not be compared with the spec.
	unreachable bool
	// digest is set if the principal's credentials and ACLs are now the intended ones.
	digest string
	// groups is the next status.groups, or nil if the groups were not compared with the spec.
	groups []string

	secretName, listener string
	notAfter             *metav1.Time
	// noEndpoint is the cause if the Secret does not describe a usable listener.
	noEndpoint string
	// password is the one in the Secret. newPassword means that this reconciliation put it there.
	password    string
	newPassword bool
	// overlapLength is rotation.length, and endedOverlap the Secret's served.ended.
	overlapLength *time.Duration
	endedOverlap  string
	// command is the time of the RotationCommand that the Secret reflects.
	command *metav1.Time

	events []report.Event
}

// unchanged is the outcome for a User whose Secret was left as it is.
func unchanged(u *hwv1alpha1.User, rejected rejection) outcome {
	return outcome{rejected: rejected, secretName: u.Status.SecretName, listener: u.Status.Listener, notAfter: u.Status.CertificateNotAfter}
}

func accept(c *report.Conditions, result outcome) {
	switch {
	case result.unreachable && c.Keep(hwv1alpha1.UserAccepted):
	case result.ineffective != nil:
		c.Set(hwv1alpha1.UserAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonACLsIgnored, result.ineffective.Error())
	case result.held != "":
		c.Set(hwv1alpha1.UserAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonOmissionHeld, result.held)
	default:
		c.Set(hwv1alpha1.UserAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted, "")
	}
}

// status is a pure function of the outcome. A User that was accepted stays so while the metadata is unavailable, so that
// an election or a restart of the operator does not rewrite every User.
func status(u *hwv1alpha1.User, result outcome, now metav1.Time) hwv1alpha1.UserStatus {
	c := report.NewConditions(hwv1alpha1.KindUser, u.Generation, u.Status.Conditions, now)
	undecided := func(reason, message string) {
		c.Set(hwv1alpha1.UserAccepted, metav1.ConditionUnknown, reason, message)
		c.Set(hwv1alpha1.UserReady, metav1.ConditionUnknown, reason, message)
	}
	applied := u.Observed() && meta.IsStatusConditionTrue(u.Status.Conditions, hwv1alpha1.UserAccepted)
	switch {
	case result.rejected.reason == hwv1alpha1.ReasonPending:
		undecided(hwv1alpha1.ReasonPending, result.rejected.message)
	case result.rejected.reason != "":
		c.Set(hwv1alpha1.UserAccepted, metav1.ConditionFalse, result.rejected.reason, result.rejected.message)
		c.Set(hwv1alpha1.UserReady, metav1.ConditionFalse, hwv1alpha1.ReasonNotAccepted, result.rejected.message)
	case result.unreachable && (!applied || result.newPassword):
		undecided(hwv1alpha1.ReasonMetadataUnavailable, "the metadata quorum has no leader or is unreachable; see the ReplicaSet")
	case result.pending != "":
		undecided(hwv1alpha1.ReasonPending, result.pending)
	case result.noEndpoint != "":
		accept(c, result)
		c.Set(hwv1alpha1.UserReady, metav1.ConditionFalse, hwv1alpha1.ReasonListenerUnavailable, result.noEndpoint)
	default:
		accept(c, result)
		c.Set(hwv1alpha1.UserReady, metav1.ConditionTrue, hwv1alpha1.ReasonAccessGranted, "")
	}
	if result.rejected.reason != "" {
		report.StallDelay(c, result.rejected.response)
	}
	c.SummarizeUser()
	if result.groups == nil {
		result.groups = u.Status.Groups
	}
	if result.command == nil || result.digest == "" { // The cluster has not confirmed it.
		result.command = u.Status.ObservedRotation
	}
	return hwv1alpha1.UserStatus{
		ObservedGeneration: u.Generation, Conditions: c.Done(), Principal: u.Principal(),
		SecretName: result.secretName, Listener: result.listener, CertificateNotAfter: result.notAfter,
		AccessDigest: accessDigest(u, result), Groups: result.groups, ObservedRotation: result.command,
	}
}
