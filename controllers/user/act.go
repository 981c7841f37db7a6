package user

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/highwater-io/highwater/controllers/cluster"
)

// awaitTimeout bounds the wait for metadata that the controller has already committed.
const awaitTimeout = 10 * time.Second

var errNotObserved = errors.New("the metadata does not show the change yet")

// converge sends the steps that planner returns, and waits until it returns none for the current metadata. Without the
// wait, the next reconciliation could replace a credential again and close the connections that already use it.
func (o *observed) converge(ctx context.Context, password string, planner func(stored) plan) (sent plan, err error) {
	if o.outdated { // The order of a plan's steps is safe only for the current state.
		return nil, errNotObserved
	}
	if sent = planner(o.stored); len(sent) == 0 {
		return nil, nil
	}
	for i, s := range sent {
		if err := send(ctx, o.connection.Admin(), o.derivations, o.principal, password, s); err != nil {
			var refused *cluster.RefusedError
			o.outdated = i > 0 || !errors.As(err, &refused)
			return nil, err
		}
	}
	err = wait.PollUntilContextTimeout(ctx, 2*time.Millisecond, awaitTimeout, true, func(context.Context) (bool, error) {
		before := o.state.Image
		if o.readMetadata(); !o.reachable() {
			return false, errNotObserved
		}
		return o.state.Image != before && len(planner(o.stored)) == 0, nil
	})
	if o.outdated = err != nil; o.outdated {
		return sent, errNotObserved
	}
	return sent, nil
}

func send(ctx context.Context, admin cluster.Access, d derivations, principal, password string, s step) error {
	switch name := nameOf(principal); {
	case len(s.create) > 0:
		return admin.CreateACLs(ctx, entriesOf(principal, s.create))
	case len(s.note) > 0:
		err := admin.CreateACLs(ctx, entriesOf(principal, s.note))
		if _, refused := errors.AsType[*cluster.RefusedError](err); refused { // The limit on ACLs must not prevent a revocation.
			log.FromContext(ctx).Info("failed to record the hosts of withdrawn ACLs", "error", err.Error())
			return nil
		}
		return err
	case len(s.remove) > 0:
		return admin.DeleteACLs(ctx, entriesOf(principal, s.remove))
	case s.setCredential != 0:
		credential, err := d.newCredential(name, password, s.setCredential)
		if err != nil {
			return err
		}
		return admin.SetScramCredential(ctx, credential)
	case s.overlap != nil:
		return s.overlap.send(ctx, admin, password)
	case s.removeCredential != 0:
		return admin.DeleteScramCredential(ctx, name, s.removeCredential)
	default:
		return admin.AlterUserQuotas(ctx, name, s.setQuotas, s.removeQuotas)
	}
}
