//go:build ignore

package replicaset

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Bounds of the backoff after a rejected write. The operator does not watch quotas, webhooks or storage classes, so only
// a retry reveals that the cause is gone.
const (
	minRetryDelay = time.Second
	maxRetryDelay = 30 * time.Second
)

// verb names a kind of write in messages.
type verb string

const (
	verbCreate   verb = "create"
	verbAdopt    verb = "adopt"
	verbUpdate   verb = "update"
	verbAnnotate verb = "annotate"
	verbExpand   verb = "expand"
	verbReplace  verb = "replace"
	verbDelete   verb = "delete"
)

// write identifies a request across reconciliations.
type write struct {
	verb       verb
	kind, name string
}

func (w write) String() string { return fmt.Sprintf("%s %s %s", w.verb, w.kind, w.name) }

// blocksService reports whether nodes or clients lack an object that they need until the write succeeds.
func (w write) blocksService() bool {
	return (w.verb == verbCreate || w.verb == verbAdopt) && w.kind != "PodDisruptionBudget"
}

// rejection is a write that the API server did not admit.
type rejection struct {
	write   write
	cause   string
	delay   time.Duration
	retryAt time.Time
}

func (r rejection) message() string { return fmt.Sprintf("cannot %s: %s", r.write, r.cause) }

// attempt sends a write and reports whether it took effect. A rejection is recorded instead of returned, so that the
// other children and the status are still reconciled. During the backoff the recorded rejection is reused: a cause
// whose text varies would otherwise change the status and trigger the next attempt immediately.
func (p *problems) attempt(v verb, object client.Object, send func() error) (done bool, err error) {
	w := write{v, kindOf(object), object.GetName()}
	last := p.backoff[w]
	if p.now.Before(last.retryAt) {
		p.rejected = append(p.rejected, last)
		return false, nil
	}
	switch err := send(); {
	case err == nil:
		return true, nil
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		p.namespaceTerminating = true
	case apierrors.IsNotFound(err) && v != verbCreate:
	case isRejection(err):
		delay := min(max(2*last.delay, minRetryDelay), maxRetryDelay)
		p.rejected = append(p.rejected, rejection{write: w, cause: lasting(err), delay: delay, retryAt: p.now.Add(delay)})
	default:
		return false, describe(err, string(v), object)
	}
	return false, nil
}

// isRejection is true for every error response except races and throttling. It cannot list status codes: a webhook
// chooses its own, and an unreachable webhook yields 500.
func isRejection(err error) bool {
	var status apierrors.APIStatus
	return errors.As(err, &status) && !apierrors.IsConflict(err) && !apierrors.IsAlreadyExists(err) && !apierrors.IsTooManyRequests(err)
}

// rejectionText joins the messages of the rejected writes that match.
func (p *problems) rejectionText(match func(write) bool) string {
	var texts []string
	for _, r := range p.rejected {
		if match(r.write) {
			texts = append(texts, r.message())
		}
	}
	return strings.Join(texts, "; ")
}

// retryAfter returns when to reconcile again to see whether a problem is gone, or 0 if there is none.
func (p *problems) retryAfter() (after time.Duration) {
	if len(p.all) > 0 {
		after = maxRetryDelay // An object that blocks a name may not be watched.
	}
	for _, r := range p.rejected {
		after = earliest(after, r.retryAt.Sub(p.now))
	}
	return after
}

func kindOf(object client.Object) string { return reflect.TypeOf(object).Elem().Name() }
