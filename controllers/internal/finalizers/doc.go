// Package finalizers edits the finalizers of stored objects.
package finalizers
