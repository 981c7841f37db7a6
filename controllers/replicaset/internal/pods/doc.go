// Package pods builds, creates and repairs pods, and deletes those that have ended or are stuck on a Kubernetes node
// that is shut down. Deleting a running pod is up to package disruption.
package pods
