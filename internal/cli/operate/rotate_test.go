package operate

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestRotateCutsOffNoClientUnlessItIsToRevoke(t *testing.T) {
	type status = hwv1alpha1.OldPasswordStatus
	used := &status{Connections: 1, Clients: []hwv1alpha1.OldPasswordClient{{ID: "app", Host: "10.0.0.1"}}}
	for name, test := range map[string]struct {
		rotation
		old      *status
		supplied bool
		present  hwv1alpha1.Duration
		want     string
	}{
		"first":                {rotation: rotation{overlap: "7d"}, want: "7d new"},
		"supplied":             {rotation: rotation{overlap: "1h"}, supplied: true, want: "1h kept"},
		"default":              {want: "24h new"},
		"default, overlapping": {supplied: true, present: "7d", old: used, want: "7d kept"},
		"shorter":              {rotation: rotation{overlap: "1h"}, supplied: true, present: "7d", old: used, want: "1h kept"},
		"during another":       {rotation: rotation{overlap: "1h"}, old: used, want: "run --finish first"},
		"leaked":               {rotation: rotation{overlap: "0"}, old: used, want: "0s new"},
		"finish":               {rotation: rotation{overlap: "24h", finish: true}, old: &status{}, want: "0s kept"},
		"finish, in use":       {rotation: rotation{overlap: "24h", finish: true}, old: used, want: `1 open connection, from "app" at 10.0.0.1`},
		"finish, unreported":   {rotation: rotation{overlap: "24h", finish: true}, old: &status{UnreportedBrokers: []int32{2}}, want: "broker 2"},
		"finish, forced":       {rotation: rotation{overlap: "24h", finish: true, force: true}, old: used, want: "0s kept"},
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
		spec, err := u.Spec.DeepCopy(), test.validate()
		if err == nil {
			u, err = test.apply(u, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
		}
		got := fmt.Sprint(err)
		if err == nil {
			command, _ := u.RotationCommand()
			got = fmt.Sprint(command.Overlap, " ", map[bool]string{true: "new", false: "kept"}[test.report(u).NewPassword])
			if command.Finish != test.finish || !reflect.DeepEqual(&u.Spec, spec) {
				t.Errorf("%s: the command is %+v, and the spec %+v", name, command, u.Spec)
			}
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
