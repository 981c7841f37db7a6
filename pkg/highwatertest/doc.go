// Package highwatertest runs Highwater on an envtest.Environment, for testing Kafka clients and Kubernetes controllers
// against real brokers without containers or root.
//
// Envtest provides only an API server. [Start] adds 3 Nodes whose pods run as local processes, a scheduler, a volume
// provisioner and a garbage collector. It then installs the CRDs and starts the operator with its shipped RBAC rules.
//
// [NewPartition] and [Cluster.CreatePartition] create a topic with one partition, and [NewTopic] and
// [Cluster.CreateTopic] one with several.
//
// The package works with any test framework; a [Condition] is also a Gomega matcher. The module in examples/envtest is a
// complete test.
package highwatertest
