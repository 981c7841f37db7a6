// Package mirror tests the Mirror kind between 2 ReplicaSets: a forced failover, a failback and a scale-down.
package mirror
