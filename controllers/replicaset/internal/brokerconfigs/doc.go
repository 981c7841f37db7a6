// Package brokerconfigs keeps the cluster-wide broker configs in the metadata log equal to spec.config. The configs that
// are another spelling of a field take that field's way instead, through nodeconfig and minisr.
package brokerconfigs
