// Package budget maintains the PodDisruptionBudget, which keeps evictions from overlapping with any other disruption.
package budget
