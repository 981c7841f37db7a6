// Package forecast predicts what a change or a failure would do to a cluster, without changing the cluster.
//
// It has no planning rules of its own. Change runs the operator's reconcilers until they have nothing left to do,
// against a copy of the Kubernetes objects (apiserver.go) and an in-process controller that starts from the committed
// metadata (kafka.go). Only the surroundings are modelled: pods start (kubelet.go), their replicas catch up
// (brokers.go), and an OIDC provider stays unreachable (oidc.go).
// The reconcilers' writes become the plan (recorder.go), and a comparison of the first and the last state gives its
// losses (losses.go). Lose fences brokers in the same controller.
//
// # Losses
//
// Package loss classifies the changes. Topics are compared by their effective configs. Bytes are those of 1 replica and
// the bucket: the excess over a size limit, or else the whole topic, because a plan reads no timestamps or keys. A new User
// is compared with an existing one that has its principal. An omission that the operator holds is a blocker, not a loss.
//
// # Differences from the operator
//
// Concurrent reassignments finish together, a broker with many replicas is emptied in one batch, and Partitions are reconciled
// one at a time, so the operator can choose other brokers. A restart takes about 5 rounds, and a batch of reassignments 1. The time grows with the number of
// changed Partitions times the number of all Partitions.
package forecast
