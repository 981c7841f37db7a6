package mirror

import (
	"errors"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestAStoredMirrorWithPlainAndNoTLSGetsNoPassword(t *testing.T) {
	m := &hwv1alpha1.Mirror{}
	m.Spec.Source.SASL = &hwv1alpha1.MirrorSASL{Mechanism: "Plain", Username: "mirror"}
	config, err := (&Reconciler{}).resolve(t.Context(), m)
	if problem, is := errors.AsType[*nodeapi.MirrorProblem](err); !is || problem.Reason != hwv1alpha1.ReasonInvalidSpec || config.SASL != nil {
		t.Errorf("got %+v, %v; want no login and InvalidSpec", config, err)
	}
}
