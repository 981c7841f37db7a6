package auth

import (
	"time"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// CheckOverlaps ends the sessions whose previous password has expired since the last call, and returns the overlaps that
// continue, by user and without their connections. Calls must not overlap.
func (a *Authenticator) CheckOverlaps() map[string]*nodeapi.PasswordOverlap {
	since, now := a.overlapsCheckedMs, a.options.Now().UnixMilli()
	a.overlapsCheckedMs = now
	overlaps := map[string]*nodeapi.PasswordOverlap{}
	for _, c := range a.passwords.Load().overlapping {
		if until := c.Rotation.UntilMs; now < until {
			overlaps[c.Name] = &nodeapi.PasswordOverlap{User: c.Name, RotatedAtMs: c.Rotation.AtMs}
		} else if since < until {
			a.options.Revalidate()
		}
	}
	for name, at := range a.oldLogins.Range {
		if o := overlaps[name.(string)]; o != nil {
			o.LastLogin = at.(time.Time).UTC().Truncate(time.Second)
		} else if now-at.(time.Time).UnixMilli() > time.Minute.Milliseconds() { // A newer one may be of an overlap that has just begun.
			a.oldLogins.CompareAndDelete(name, at)
		}
	}
	return overlaps
}
