package user

import (
	"fmt"
	"testing"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestACommandAppliesToOneRotation(t *testing.T) {
	const id = "2030-01-01T00:00:00Z"
	for name, c := range map[string]struct {
		command, specified string
		supplied, observed bool
		past               served
		after              time.Duration
		// want has whether a password is generated, the overlap of a change, and the length of the overlap in progress.
		want string
	}{
		"nothing is requested":        {want: "false 0s <nil>"},
		"the spec has an overlap":     {specified: "1h", want: "false 1h0m0s 1h0m0s"},
		"generated":                   {command: `"overlap":"2h"`, want: "true 2h0m0s <nil>"},
		"generated, much later":       {command: `"overlap":"2h"`, after: 99 * time.Hour, want: "true 2h0m0s <nil>"},
		"served":                      {command: `"overlap":"2h"`, past: served{command: id}, want: "false 0s <nil>"},
		"served despite the spec":     {command: `"overlap":"2h"`, specified: "0s", past: served{command: id, overridden: "0s"}, want: "false 0s <nil>"},
		"the spec changes afterwards": {command: `"overlap":"2h"`, specified: "0s", past: served{command: id, overridden: "1h"}, want: "false 0s 0s"},
		"supplied":                    {command: `"overlap":"2h"`, supplied: true, want: "false 2h0m0s <nil>"},
		"supplied, never used":        {command: `"overlap":"2h"`, supplied: true, after: 24 * time.Hour, want: "false 0s <nil>"},
		"supplied, leaked":            {command: `"overlap":"0s"`, specified: "1h", supplied: true, want: "false 0s 0s"},
		"leaked, seen much later":     {command: `"overlap":"0s"`, specified: "1h", supplied: true, after: 99 * time.Hour, want: "false 0s 0s"},
		"leaked, never replaced":      {command: `"overlap":"0s"`, specified: "1h", supplied: true, observed: true, after: 99 * time.Hour, want: "false 1h0m0s 0s"},
		"older than the served one":   {command: `"overlap":"0s"`, past: served{command: "2030-01-01T00:05:00Z"}, after: time.Hour, want: "false 0s <nil>"},
		"after a mistyped date":       {command: `"overlap":"2h"`, past: served{command: "2300-01-01T00:00:00Z"}, want: "true 2h0m0s <nil>"},
		"finish":                      {command: `"overlap":"0s","finish":true`, specified: "1h", want: "false 1h0m0s 0s"},
		"too long":                    {command: `"overlap":"31d"`, want: "false 0s <nil>"},
		"malformed":                   {command: `"overlap":`, want: "false 0s <nil>"},
	} {
		u := newUser(hwv1alpha1.UserPassword, "1")
		if c.command != "" {
			u.Annotations = map[string]string{hwv1alpha1.RotationAnnotation: fmt.Sprintf(`{"requestedAt":%q,%s}`, id, c.command)}
		}
		if c.specified != "" {
			u.Spec.Authentication.Rotation = &hwv1alpha1.PasswordRotation{Overlap: hwv1alpha1.Duration(c.specified)}
		}
		if c.supplied {
			u.Spec.Authentication.PasswordSecretRef = &hwv1alpha1.PasswordSecretReference{Name: "source"}
		}
		if command, _ := u.RotationCommand(); c.observed {
			u.Status.ObservedRotation = &command.RequestedAt
		}
		r := resolveRotation(u, c.past, rotatedAt.Add(c.after), true)
		if got := fmt.Sprint(r.generate, r.overlap, r.length); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		if next := resolveRotation(u, r.ifReplaced, rotatedAt.Add(c.after), true); next.generate || next.overlap != u.PasswordOverlap() {
			t.Errorf("%s: the next change has %+v", name, next)
		}
	}
}
