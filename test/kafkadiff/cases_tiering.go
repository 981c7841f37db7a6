package main

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var tieringScenarios = []scenario{
	{name: "tiering configs", keys: keys(kmsg.CreateTopics, kmsg.IncrementalAlterConfigs), tiered: true, play: tieringConfigs},
	{name: "tiering changes", keys: keys(kmsg.IncrementalAlterConfigs, kmsg.AlterConfigs, kmsg.DescribeConfigs), tiered: true, play: tieringChanges},
	{name: "tiered offsets", keys: keys(kmsg.ListOffsets), tiered: true, play: tieredOffsets},
}

const tieringOn = "remote.storage.enable=true"

// changes sets the configs of a text such as "a=1 b=2".
func changes(configs string) (all []configChange) {
	for config := range strings.FieldsSeq(configs) {
		all = append(all, change(config))
	}
	return all
}

// tieringConfigs validates combinations of configs, for a new topic or an untiered one.
func tieringConfigs(s *session) {
	t := s.topic("t", 1)
	try := func(configs string) {
		if s.key == kmsg.IncrementalAlterConfigs {
			s.check(configs, validateOnly(incrementalAlter(topicResource, t.name, changes(configs)...)))
			return
		}
		req := createTopics(newTopic(s.name("new"), 1, 1, strings.Fields(configs)...))
		req.ValidateOnly = true
		s.check(configs, req)
	}
	const copyOff = " remote.log.copy.disable=true"
	for _, mode := range []string{tieringOn, tieringOn + copyOff, "remote.storage.enable=false" + copyOff} {
		try(mode)
		try(mode + " remote.log.delete.on.disable=true")
		for _, policy := range []string{"delete", "compact", "compact,delete"} {
			try(mode + " cleanup.policy=" + policy)
		}
		for _, unit := range []string{"ms", "bytes"} {
			for _, local := range []int64{-3, -2, -1, 0, 1000, 604800000, 604800001} {
				configs := fmt.Sprintf("%s local.retention.%s=%d", mode, unit, local)
				try(configs)
				for _, total := range []int64{-1, 0, 999, 1000, 1001} {
					try(fmt.Sprintf("%s retention.%s=%d", configs, unit, total))
				}
			}
		}
	}
	try("remote.storage.enable=TRUE cleanup.policy=compact")
	try(tieringOn + " cleanup.policy=")
	try(tieringOn + " local.retention.ms=1000 remote.copy.lag.ms=1000")
	try(tieringOn + " local.retention.ms=1000 remote.copy.lag.ms=1001")
	s.check("tiered offsets topic", validateOnly(incrementalAlter(topicResource, offsetsTopic, changes(tieringOn+" cleanup.policy=delete")...)))
}

// tieringChanges takes a topic through the states of KIP-950.
func tieringChanges(s *session) {
	t := s.topic("t", 1, tieringOn, "local.retention.ms=1000000")
	try := func(label string, edits ...configChange) {
		s.alter(label, incrementalAlter(topicResource, t.name, edits...))
		s.settle()
		s.check("after "+label, withSynonyms(describeConfigs(topicResource, t.name, "remote.storage.enable", "remote.log.copy.disable",
			"remote.log.delete.on.disable", "local.retention.ms", "local.retention.bytes", "retention.bytes", "cleanup.policy")))
	}
	for _, c := range []struct{ label, configs string }{
		{"compaction of a tiered topic", "cleanup.policy=compact"},
		{"retention below the local one", "retention.ms=999999"},
		{"copying off with a local retention", "remote.log.copy.disable=true"},
		{"tiering off without deletion", "remote.storage.enable=false"},
		{"copying off", tieringOn + " remote.log.copy.disable=true local.retention.ms=-2"},
		{"local retention without copying", "local.retention.bytes=1000000"},
		{"tiering off without copying", "remote.storage.enable=false remote.log.copy.disable=true"},
		{"copying on", tieringOn + " remote.log.copy.disable=false local.retention.bytes=1000000"},
		{"tiering off with deletion", "remote.storage.enable=false remote.log.delete.on.disable=true"},
		{"compaction after tiering", "cleanup.policy=compact"},
		{"tiering of a compacted topic", tieringOn},
		{"tiering on again", tieringOn + " cleanup.policy=delete remote.log.delete.on.disable=false"},
	} {
		try(c.label, changes(c.configs)...)
	}
	if s.key != kmsg.AlterConfigs {
		try("removal of tiering without deletion", remove("remote.storage.enable"))
		try("removal of tiering with deletion", remove("remote.storage.enable"), set("remote.log.delete.on.disable", "true"))
	}
}

// tieredOffsets lists the offsets of a tiered topic before its first upload.
func tieredOffsets(s *session) {
	t := s.topic("t", 2, tieringOn)
	s.must(produce(one(t, 0), s.batch(3, s.timestamp(0)).encode()))
	try := func(suffix string) {
		for timestamp := int64(-6); timestamp <= 0; timestamp++ {
			s.check(fmt.Sprint("tiered timestamp ", timestamp, suffix), listOffsets(one(t, 0, 1), timestamp))
		}
	}
	try("")
	s.must(deleteRecords(one(t, 0), 2))
	try(" after DeleteRecords")
}
