// Package rollout performs rolling updates. Package roll chooses the next nodes; this package checks that they can be
// replaced, and stops them.
package rollout
