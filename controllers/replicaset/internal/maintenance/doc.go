// Package maintenance decides whether spec.updateStrategy.maintenance allows a voluntary disruption now.
package maintenance
