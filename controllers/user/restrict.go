package user

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// A User that is rejected from the start gets no login grant. Its principal may log in anyway, and have the permissions
// of a group or of User:*, so the User's denials apply nevertheless.
//
// A note records each denial that came from the rejected Users of a namespace. Such denials end with those Users, and do
// not keep a corrected one from taking over. Any other denial is the administrator's.

// rejectedNotePrefix starts the resource name of that note, which continues with the namespace and a hash of the denial.
const rejectedNotePrefix = "hwrejected_"

// afterLimit is the delay before denials that were left out are tried again. Each attempt reads all ACLs.
const afterLimit = time.Minute

// rejectedNote is a Deny on the resource type User, which affects no request.
func rejectedNote(namespace string, r rule) rule {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %d %s %s", r.resourceType, r.patternType, r.operation, r.host, r.name))
	name := fmt.Sprintf("%s%s_%x", rejectedNotePrefix, namespace, sum[:16])
	return ruleOf(&access.ACLEntry{
		ResourceType: int8(kmsg.ACLResourceTypeUser), PatternType: int8(kmsg.ACLResourcePatternTypeLiteral), ResourceName: name,
		Host: metadata.ACLWildcard, Operation: int8(kmsg.ACLOperationDescribe), PermissionType: int8(kmsg.ACLPermissionTypeDeny),
	})
}

// restrictions returns the denials that a namespace's rejected Users have added to a principal that no User manages.
func (s stored) restrictions(namespace string) []rule {
	if len(s.holders) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.denies), func(r rule) bool { return !slices.Contains(s.notes, rejectedNote(namespace, r)) })
}

// restrictedFrom reports whether the principal has any restrictions from a namespace.
func (s stored) restrictedFrom(namespace string) bool { return len(s.restrictions(namespace)) > 0 }

// restrictors returns the Users whose denials apply while no User manages the principal.
func (o *observed) restrictors() []*hwv1alpha1.User {
	users := slices.DeleteFunc(slices.Clone(o.users), func(u *hwv1alpha1.User) bool { return salvage.Problem(u) != nil })
	for _, d := range o.denied {
		if d.restricts {
			users = append(users, d.user)
		}
	}
	return users
}

// restrict adds the denials of the rejected Users to a principal that no User manages.
func (r *Reconciler) restrict(ctx context.Context, o *observed) error {
	for _, u := range o.restrictors() {
		if !o.knowsMetadata() || o.outdated || len(o.stored.holders) > 0 {
			return nil
		}
		grant, _ := o.grantOf(u.Namespace)
		denies := resolveAccess(o.stored, u, grant).denies
		if len(without(denies, o.stored.denies)) == 0 {
			continue
		}
		added, omitted := addedDenials(o.stored, u, denies, grant.RoomForDenials(o.state.Image))
		key := o.stored.position
		sent, err := o.converge(ctx, "", func(have stored) plan { return planRestrict(have, u.Namespace, added) })
		if err != nil {
			return fmt.Errorf("apply the denials of User %s: %w", u.Name, err)
		}
		var events []report.Event
		if len(sent) > 0 {
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventAccessChanged, Key: key, Message: fmt.Sprintf("%s has the denials of this rejected User: %s", o.principal, sent),
			})
		}
		if omitted != nil {
			o.recheckAfter(afterLimit)
			events = append(events, report.Event{
				Reason: hwv1alpha1.EventSpecNotApplied, Warning: true, Key: fmt.Sprint(u.Generation, "denials"), Message: omitted.Error(),
			})
		}
		if err := r.events.Write(ctx, hwv1alpha1.KindUser, u, events...); err != nil {
			return err
		}
	}
	return nil
}

func rejectedNotes(namespace string, denies []rule) (notes []rule) {
	for _, r := range denies {
		notes = append(notes, rejectedNote(namespace, r))
	}
	return notes
}

// planRestrict adds the denials that the principal lacks, with their notes.
func planRestrict(have stored, namespace string, denies []rule) (p plan) {
	added := without(denies, have.denies)
	p.create(added, without(rejectedNotes(namespace, added), have.notes))
	return p
}

// planUnrestrict removes the denials of a namespace's rejected Users.
func planUnrestrict(have stored, namespace string) (p plan) {
	denies := have.restrictions(namespace)
	p.remove(denies, rejectedNotes(namespace, denies))
	return p
}
