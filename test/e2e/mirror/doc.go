// Package mirror tests the Mirror kind between 2 ReplicaSets: a forced failover, and the way back.
package mirror
