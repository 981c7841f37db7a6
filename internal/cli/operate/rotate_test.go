package operate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestRotateCutsOffNoClientUnlessItIsToRevoke(t *testing.T) {
	type status = hwv1alpha1.OldPasswordStatus
	used := &status{Connections: 1, Clients: []hwv1alpha1.OldPasswordClient{{ID: "app", Host: "10.0.0.1"}}}
	const requested = "2030-01-01T00:00:00Z"
	for name, test := range map[string]struct {
		rotation
		old      *status
		supplied bool
		present  hwv1alpha1.Duration
		want     string
	}{
		"first":                {rotation: rotation{overlap: "7d"}, want: "168h0m0s " + requested + "."},
		"supplied":             {rotation: rotation{overlap: "1h"}, supplied: true, want: "1h0m0s ."},
		"default":              {want: "24h0m0s " + requested + "."},
		"default, overlapping": {supplied: true, present: "7d", old: used, want: "168h0m0s ."},
		"shortened":            {rotation: rotation{overlap: "1h"}, supplied: true, present: "7d", old: used, want: "revoke its old password earlier"},
		"during another":       {rotation: rotation{overlap: "1h"}, old: used, want: "run --finish first"},
		"leaked":               {rotation: rotation{overlap: "0"}, old: used, want: "0s " + requested + "."},
		"finish":               {rotation: rotation{overlap: "24h", finish: true}, old: &status{}, want: "0s ."},
		"finish, in use":       {rotation: rotation{overlap: "24h", finish: true}, old: used, want: `1 open connection, from "app" at 10.0.0.1`},
		"finish, unreported":   {rotation: rotation{overlap: "24h", finish: true}, old: &status{UnreportedBrokers: []int32{2}}, want: "broker 2"},
		"finish, forced":       {rotation: rotation{overlap: "24h", finish: true, force: true}, old: used, want: "0s ."},
		"finish nothing":       {rotation: rotation{overlap: "24h", finish: true}, want: "no rotation is in progress"},
		"too long":             {rotation: rotation{overlap: "31d"}, want: "from 0s to 30d"},
		"negative":             {rotation: rotation{overlap: "-1h"}, want: "from 0s to 30d"},
	} {
		u := &hwv1alpha1.User{}
		u.Spec.Authentication.Type, u.Status.OldPassword = hwv1alpha1.UserPassword, test.old
		if test.present != "" {
			u.Spec.Authentication.Rotation = &hwv1alpha1.PasswordRotation{Overlap: test.present}
		}
		if test.supplied {
			u.Spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		}
		err := test.validate()
		if err == nil {
			u, err = test.apply(u, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
		}
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %s.", u.PasswordOverlap(), u.RotationRequest())
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
