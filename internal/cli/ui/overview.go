package ui

import (
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/cli/status"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
)

// maxListed limits each list of problems that grows with the cluster.
const maxListed = 6

// overview is the report of status with a map of all partitions.
type overview struct {
	status.Report
	// Principal is the value of --user or --command-config.
	Principal string `json:"principal,omitempty"`
	// Remedy has the commands that grant a missing permission.
	Remedy string     `json:"remedy,omitempty"`
	Map    []topicMap `json:"map"`
}

// topicMap has the health of a topic's partitions in index order, as runs of a count and a letter. For example, "40h1u9h"
// has 50 partitions, of which index 40 is under-replicated.
type topicMap struct {
	Topic string `json:"topic"`
	Runs  string `json:"runs"`
}

// The letters of a run. page/health.js has the same ones.
var healthLetters = map[partitionstate.Health]byte{
	partitionstate.Offline: 'o', partitionstate.UnderMinISR: 'm', partitionstate.Corrupt: 'c', partitionstate.UnderReplicated: 'u',
	partitionstate.Healthy: 'h',
}

const (
	reassigningLetter = 'r'
	// unknownLetter fills the gaps between the partitions that have an object, if the metadata cannot be read.
	unknownLetter = 'x'
)

func overviewOf(s *status.Snapshot, principal string) overview {
	o := overview{Report: *s.Report, Principal: principal, Remedy: session.Remedy(s.MetadataErr), Map: mapOf(s.States)}
	o.Partitions, o.Rejected = first(o.Partitions, maxListed), first(o.Rejected, maxListed)
	o.TieredStorage = nil // Its problems are among the report's.
	return o
}

// mapOf orders the topics by name, with the internal ones last.
func mapOf(states []partitionstate.State) []topicMap {
	letters := map[string][]byte{}
	var names, internal []string
	for i := range states {
		s := &states[i]
		topic, seen := letters[s.Topic]
		if !seen && topicname.IsInternal(s.Topic) {
			internal = append(internal, s.Topic)
		} else if !seen {
			names = append(names, s.Topic)
		}
		for len(topic) <= int(s.Index) {
			topic = append(topic, unknownLetter)
		}
		topic[s.Index] = letterOf(s)
		letters[s.Topic] = topic
	}
	slices.Sort(names)
	slices.Sort(internal)
	topics := make([]topicMap, 0, len(letters))
	for _, name := range append(names, internal...) {
		topics = append(topics, topicMap{name, runsOf(letters[name])})
	}
	return topics
}

func letterOf(s *partitionstate.State) byte {
	health := s.Health()
	if health == partitionstate.Healthy && s.Reassigning() {
		return reassigningLetter
	}
	return healthLetters[health]
}

func runsOf(letters []byte) string {
	var runs []byte
	start := 0
	for i, letter := range letters {
		if i+1 == len(letters) || letters[i+1] != letter {
			runs = append(strconv.AppendInt(runs, int64(i+1-start), 10), letter)
			start = i + 1
		}
	}
	return string(runs)
}
