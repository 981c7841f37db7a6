// Package indexes lists Partitions, Topics and Users by what they reference, with cache indexes where that matters.
package indexes
