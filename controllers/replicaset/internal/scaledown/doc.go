// Package scaledown removes the nodes that the spec no longer has. A broker is marked in the status, emptied,
// unregistered and stopped, in that order, one broker at a time.
package scaledown
