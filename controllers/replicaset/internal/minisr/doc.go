// Package minisr keeps the cluster's default min ISR equal to the spec.
package minisr
