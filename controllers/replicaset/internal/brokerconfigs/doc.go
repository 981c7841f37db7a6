// Package brokerconfigs keeps the cluster-wide broker configs in the metadata log equal to spec.config. The configs that
// are another spelling of a field take that field's way instead, through nodeconfig and [SettleMinISR].
//
// [RecordMarks] records in the metadata the rules that the cluster enforces on clients while the operator is down too:
// which topics have an object with the deletion policy Retain, and the limits of tenants' topics. It compares all
// records with all objects, so a record also goes if its object went while the cluster or the operator was down.
//
// [SettleMinISR] keeps the cluster's default min ISR equal to the spec.
package brokerconfigs
