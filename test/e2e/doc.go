// Package e2e is the end-to-end suite. Each subpackage that e2e_test.go imports registers the Ginkgo specs of one area,
// and internal/framework provides their clusters. See docs/testing.md.
//
// # Labels
//
// These run on every backend:
//
//   - smoke: ISR changes, min ISR, failover and reassignment.
//   - lifecycle (single, sample): PVCs, DNS, probes, RBAC, and the loss of pods, hosts and volumes.
//   - operations (dedicated, combined, volumes): rolling updates, scaling and drains; also selected by lifecycle.
//   - helm (chart, release): the chart; release needs kubelets.
//
// These need the local backend:
//
//   - durability, mirror, topics, compaction, tiered, tiered-s3, backup, monitoring, kcat and user-tools.
//   - cli (cli-inspect, cli-data, cli-plan, cli-queues, cli-transactions); cli-healthy runs on kubelets.
//   - daily: everyday jobs as an administrator and as a tenant.
//   - security (defaults, olddata, matrix, rotation, migration, recovery, supplied, users, plugin, strimzi, routes, omissions, removal); external and gateway run on kubelets.
//
// So do these, each with its guarantee:
//
//   - latency: An ISR change reaches the status within 1 s of its commit, unless a replica is flapping; so does the
//     loss of a leader. An operator that restarts with 400 ms of delay each way reports again within 45 s. An isolated
//     follower shows InSync=False within 1.5 × replicaLagTimeMax + 1 s, without being fenced.
//   - reassign: A removed replica never rejoins the ISR, its files are deleted, and each event appears once and in
//     order.
//   - snapshot: An install survives kills and corruption, yields the leader's exact state, and emits one start and one
//     end event.
//   - voters: Successive voter sets differ by one, a lost identity never returns, and no acknowledged change is lost.
//   - disk: Leaders move, writes continue, no probe restarts the node, and no acknowledged record is lost.
//   - idle: The operator writes only its Lease while nothing changes.
//
// Other labels state requirements: slow, root, local (process, file or link access), kubelet (containers and DNS) and
// machine (crashing a host).
//
// # Adding specs
//
// Create a package in test/e2e and import it in e2e_test.go. In an Ordered container, call framework.NewCluster. Label
// specs that use Cluster.Local with framework.NeedsLocal. Assert on reasons and values, not on message wording.
// replication/specs.go is a short example.
package e2e
