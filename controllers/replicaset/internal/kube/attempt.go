package kube

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
)

// Backoff has the rejected writes of the previous reconciliation.
type Backoff map[findings.Write]findings.Rejection

// BackoffOf returns the Backoff for the next reconciliation. A write that was not attempted again is forgotten.
func BackoffOf(rejected []findings.Rejection) Backoff {
	backoff := make(Backoff, len(rejected))
	for _, r := range rejected {
		backoff[r.Write] = r
	}
	return backoff
}

// Attempt sends a write and reports whether it took effect. A rejection is recorded instead of returned, so that the
// other children and the status are still reconciled. During the backoff the recorded rejection is reused: a cause
// whose text varies would otherwise change the status and trigger the next attempt immediately.
func (api *API) Attempt(v findings.Verb, object client.Object, send func() error) (done bool, err error) {
	w := writeOf(v, object)
	last := api.Backoff[w]
	if api.Now.Before(last.RetryAt) {
		api.Notes.Rejected = append(api.Notes.Rejected, last)
		return false, nil
	}
	switch err := send(); {
	case err == nil:
		return true, nil
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause):
		api.Notes.NamespaceTerminating = true
	case apierrors.IsNotFound(err) && v != findings.Create:
	case report.IsRejection(err):
		delay := min(max(2*last.Delay, findings.MinRetryDelay), findings.MaxRetryDelay)
		api.Notes.Rejected = append(api.Notes.Rejected, findings.Rejection{
			Write: w, Cause: findings.ErrorText(err), Delay: delay, RetryAt: api.Now.Add(delay),
			Since: cmp.Or(last.Since, api.Now), Patience: report.StallPatience(err),
		})
	default:
		return false, Describe(err, string(v), object)
	}
	return false, nil
}

// Rejected reports whether this reconciliation has recorded a rejection of the write, and its cause. It distinguishes a
// rejection from the other reasons why Attempt returns false without an error.
func (api *API) Rejected(v findings.Verb, object client.Object) (cause string, rejected bool) {
	w := writeOf(v, object)
	if i := slices.IndexFunc(api.Notes.Rejected, func(r findings.Rejection) bool { return r.Write == w }); i >= 0 {
		return api.Notes.Rejected[i].Cause, true
	}
	return "", false
}

func writeOf(v findings.Verb, object client.Object) findings.Write {
	return findings.Write{Verb: v, Kind: apiview.Kind(object), Name: object.GetName()}
}
