// Package forecast predicts what a change or a failure would do to a cluster, without changing the cluster.
//
// It has no planning rules of its own. Change runs the operator's reconcilers until they have nothing left to do,
// against a copy of the Kubernetes objects (apiserver.go) and an in-process controller that starts from the committed
// metadata (kafka.go). Only the surroundings are modelled: pods start (kubelet.go) and their replicas catch up
// (brokers.go). The reconcilers' writes become the plan (recorder.go), and a comparison of the first and the last
// state gives its losses (losses.go). Lose fences brokers in the same controller.
package forecast
