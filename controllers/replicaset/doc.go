// Package replicaset reconciles ReplicaSets. It manages their pods, PVCs, Services, ConfigMap and PodDisruptionBudget
// directly, without a StatefulSet.
//
// A reconciliation reads the children and the cluster into an observed.Snapshot (observe.go), runs the steps
// (steps.go), and writes events and the status (controller.go). Each step is a package under internal. It takes the
// snapshot and the results of earlier steps, and returns its own; steps.go shows their order and the reasons for it.
//
// Creating is never gated. Deleting a running pod takes a verdict from package gate. Whatever must survive a restart of
// the operator is in the status or on the children; losing the rest (history.go) costs only repeated requests.
package replicaset
