// Package virtualtime lets a test sleep on the clock of a testing/synctest bubble. The linter forbids time.Sleep in
// tests, because it cannot tell that clock from the real one.
package virtualtime

import "time"

// Sleep is time.Sleep inside a bubble. It panics outside one.
func Sleep(d time.Duration) {
	// A bubble's clock starts on 1 January 2000.
	if time.Now().Year() >= 2020 {
		panic("virtualtime.Sleep was called outside a synctest bubble: use synctest.Test, or wait on a condition")
	}
	time.Sleep(d)
}
