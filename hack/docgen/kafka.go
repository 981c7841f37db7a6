package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func writeTopicConfigs(out *markdown) error {
	out.block("Set these in a Partition's [`config`](../topics.md#config) or with a Kafka client; any other config is rejected. " +
		"The ReplicaSet's `defaults` override the defaults of `min.insync.replicas` and `flush.messages`, and the default " +
		"[segment size](../storage.md#segment-size-and-retention) scales with the volume.")
	out.table("Config", "Type", "Default", "Description")
	for _, key := range topicconfig.Keys() {
		out.row(code(key.Name), strings.ToLower(key.Type.String()), code(key.Default), key.Doc)
	}
	return nil
}

// kafkaNames has Kafka's spelling of the APIs that kmsg names differently.
var kafkaNames = map[kmsg.Key]string{
	kmsg.AllocateProducerIDs:       "AllocateProducerIds",
	kmsg.AlterPartitionAssignments: "AlterPartitionReassignments",
	kmsg.InitProducerID:            "InitProducerId",
}

func writeKafkaAPIs(out *markdown) error {
	out.block("Request versions that each [listener](../security.md#ports) accepts. Clients use EXTERNAL. FindCoordinator " +
		"rejects the key type of share coordinators, which [queues](../queues.md) do not need.")
	out.table("Key", "API", string(wire.External), string(wire.Internal), string(wire.Controller))
	for key := range int16(kmsg.MaxKey + 1) {
		external, internal, controller := versions(wire.External, key), versions(wire.Internal, key), versions(wire.Controller, key)
		if external+internal+controller == "" {
			continue
		}
		name, ok := kafkaNames[kmsg.Key(key)]
		if !ok {
			name = kmsg.NameForKey(key)
		}
		out.row(strconv.Itoa(int(key)), name, external, internal, controller)
	}
	return nil
}

func versions(listener wire.Listener, key int16) string {
	v, ok := wire.TableFor(listener).Lookup(key)
	switch {
	case !ok:
		return ""
	case v.Min == v.Max:
		return strconv.Itoa(int(v.Min))
	}
	return fmt.Sprintf("%d-%d", v.Min, v.Max)
}
