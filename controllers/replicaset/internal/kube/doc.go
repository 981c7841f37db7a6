// Package kube sends the writes of one reconciliation to the API server. It creates, repairs and adopts children,
// retries rejected writes with backoff, and detects a stale ReplicaSet.
package kube
