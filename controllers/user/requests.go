package user

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// A rotation is requested by rotation.requestedAt, by a change of the source Secret, or by the plugin's command. A request
// is served once. The User's Secret records that in the same write as the password, so removing a request undoes nothing.

// served is the record of past rotations in the annotations of a User's Secret.
type served struct {
	// request is the last rotation.requestedAt, and command the time of the last command.
	request, command string
	// overridden is the spec's overlap when a command began the one in progress. Only a change of the spec resizes that.
	overridden string
	// ended is the start of the last overlap that has ended, in Unix milliseconds. Older volumes and backups still have it.
	ended string
}

func (s *served) annotations() map[string]*string {
	return map[string]*string{
		"replication.highwater.dev/rotation-requested-at": &s.request,
		"replication.highwater.dev/rotation-command":      &s.command,
		"replication.highwater.dev/overridden-overlap":    &s.overridden,
		"replication.highwater.dev/ended-overlap":         &s.ended,
	}
}

func readServed(annotations map[string]string) (s served) {
	for key, field := range s.annotations() {
		*field = annotations[key]
	}
	return s
}

func (s *served) writeTo(annotations map[string]string) {
	for key, field := range s.annotations() {
		if annotations[key] = *field; *field == "" {
			delete(annotations, key)
		}
	}
}

// rotation is what a User's spec and command require now.
type rotation struct {
	// generate is set if a new password is due.
	generate bool
	// overlap applies to a password that is replaced now.
	overlap time.Duration
	// length is the new one of the overlap in progress. If it is nil, that overlap runs out.
	length *time.Duration
	// ifKept and ifReplaced are the next record, depending on whether the password is replaced now.
	ifKept, ifReplaced served
}

// resolveRotation compares the requests with those that were served. metadataKnown means that an overlap can be ended now.
func resolveRotation(u *hwv1alpha1.User, past served, now time.Time, metadataKnown bool) (r rotation) {
	var specified string
	if spec := u.Spec.Authentication.Rotation; spec != nil {
		specified, r.overlap = string(spec.Overlap), u.PasswordOverlap()
	}
	if specified != past.overridden {
		past.overridden = ""
		if specified != "" {
			r.length = new(r.overlap)
		}
	}
	r.ifKept, r.ifReplaced = past, past
	r.ifReplaced.overridden = ""
	if request := u.RotationRequest(); isNewRequest(request, past.request, now) {
		r.generate, r.ifReplaced.request = true, request
	}

	command, found := u.RotationCommand()
	id, generated := commandID(command.RequestedAt), u.Spec.Authentication.PasswordSecretRef == nil
	if !found || !isNewRequest(id, past.command, now) {
		return r
	}
	r.ifReplaced.command = id
	overlap, _ := command.Overlap.Parse()
	revokes := overlap == 0 || command.Finish
	if revokes { // A revocation does not expire.
		r.length = new(time.Duration(0))
	}
	// The source may have changed while the operator was down, and the password that it replaces has leaked.
	missed := revokes && !command.RequestedAt.Equal(u.Status.ObservedRotation)
	switch {
	case command.Finish:
		if metadataKnown {
			r.ifKept.command = id
		}
	case generated || missed || now.Before(command.RequestedAt.Add(hwv1alpha1.RotationCommandValidity)):
		r.generate, r.overlap, r.ifReplaced.overridden = generated, overlap, specified
	}
	return r
}

func commandID(requestedAt metav1.Time) string { return requestedAt.UTC().Format(time.RFC3339) }

// isNewRequest compares times in RFC 3339 and UTC. A reverted manifest must not rotate again, which would revoke the password
// that clients use. A mistyped date in the future must not prevent later rotations.
func isNewRequest(request, served string, now time.Time) bool {
	mistyped := served > now.Add(time.Hour).UTC().Format(time.RFC3339)
	return request > served || mistyped && request != "" && request != served
}
