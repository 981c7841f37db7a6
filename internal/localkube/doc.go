// Package localkube runs a Kubernetes cluster on one machine for development and tests. It combines a real etcd and API
// server with an emulated scheduler, controller manager and kubelet that run pods as local processes.
// docs/local-cluster.md lists what is emulated.
//
// [Install] installs Highwater on a local cluster from the shipped manifests.
package localkube
