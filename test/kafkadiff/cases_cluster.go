package main

import (
	"fmt"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

var clusterScenarios = []scenario{
	{name: "describe cluster", keys: keys(kmsg.DescribeCluster), play: describeCluster},
	{name: "describe quorum", keys: keys(kmsg.DescribeQuorum), play: describeQuorum},
	{name: "features", keys: keys(kmsg.UpdateFeatures), exclusive: true, play: features},
	{name: "unregister", keys: keys(kmsg.UnregisterBroker), play: unregister},
	// A leader handles one voter change at a time.
	{name: "add voter", keys: keys(kmsg.AddRaftVoter), exclusive: true, play: addVoter},
	{name: "remove voter", keys: keys(kmsg.RemoveRaftVoter), exclusive: true, play: removeVoter},
}

func describeCluster(s *session) {
	s.check("brokers", &kmsg.DescribeClusterRequest{EndpointType: 1})
	s.check("fenced brokers", &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeFencedBrokers: true})
	s.check("authorized operations", &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true})
	s.check("controllers", &kmsg.DescribeClusterRequest{EndpointType: 2})
	s.check("endpoint type 0", &kmsg.DescribeClusterRequest{})
	s.check("unknown endpoint type", &kmsg.DescribeClusterRequest{EndpointType: 9})
}

func describeQuorum(s *session) {
	try := func(label string, sel selection) {
		req := &kmsg.DescribeQuorumRequest{}
		for _, t := range sel {
			entry := kmsg.DescribeQuorumRequestTopic{Topic: t.name}
			for _, p := range t.partitions {
				entry.Partitions = append(entry.Partitions, kmsg.DescribeQuorumRequestTopicPartition{Partition: p})
			}
			req.Topics = append(req.Topics, entry)
		}
		s.check(label, req)
	}
	try("metadata log", one(metadataLog, 0))
	try("no topics", nil)
	try("no partitions", one(metadataLog))
	try("unknown partition", one(metadataLog, 1))
	try("duplicate partition", one(metadataLog, 0, 0))
	try("unknown topic", one(topic{name: s.name("unknown")}, 0))
	try("known and unknown", selection{{metadataLog, []int32{0}}, {topic{name: s.name("unknown")}, []int32{0}}})
}

// features leaves every level unchanged: version 0 cannot validate only, so it gets no update that Kafka would apply.
func features(s *session) {
	const upgrade, safeDowngrade, unsafeDowngrade = 1, 2, 3
	type update = kmsg.UpdateFeaturesRequestFeatureUpdate
	to := func(feature string, level int16, kind int8) update {
		return update{Feature: feature, MaxVersionLevel: level, UpgradeType: kind, AllowDowngrade: kind > upgrade}
	}
	try := func(label string, updates ...update) {
		s.check(label, &kmsg.UpdateFeaturesRequest{TimeoutMillis: timeoutMillis, FeatureUpdates: updates, ValidateOnly: true})
	}
	const metadataVersion, elr = "metadata.version", "eligible.leader.replicas.version"
	try("no updates")
	try("same level", to(metadataVersion, 27, upgrade), to(elr, 1, upgrade))
	try("same kraft.version", to("kraft.version", 1, upgrade))
	try("level too high", to(metadataVersion, 999, upgrade))
	try("negative level", to(elr, -1, safeDowngrade))
	try("downgrade as an upgrade", to(elr, 0, upgrade))
	try("kraft.version downgrade", to("kraft.version", 0, safeDowngrade))
	try("metadata.version 0", to(metadataVersion, 0, unsafeDowngrade))
	try("unknown feature", to("unknown", 1, upgrade))
	try("unknown feature at level 0", to("unknown", 0, safeDowngrade))
	try("empty feature name", to("", 1, upgrade))
	try("duplicate feature", to(elr, 1, upgrade), to(elr, 1, upgrade))
	try("valid and invalid", to(elr, 1, upgrade), to("unknown", 1, upgrade))
	if s.version == 0 {
		return
	}
	try("upgrade type 0", to(elr, 1, 0))
	try("unknown upgrade type", to(elr, 1, 9))
	try("metadata.version downgrade", to(metadataVersion, 26, safeDowngrade))
	for _, feature := range []string{elr, "group.version"} {
		try(fmt.Sprint(feature, " 0"), to(feature, 0, safeDowngrade))
		try(fmt.Sprint(feature, " 1"), to(feature, 1, upgrade))
	}
	try("share.version 0", to("share.version", 0, safeDowngrade))
	try("share.version 2", to("share.version", 2, upgrade))
	for level := range int16(4) {
		try(fmt.Sprint("upgrade to transaction.version ", level), to("transaction.version", level, upgrade))
		try(fmt.Sprint("downgrade to transaction.version ", level), to("transaction.version", level, safeDowngrade))
	}
}

func unregister(s *session) {
	s.check("unknown broker", &kmsg.UnregisterBrokerRequest{BrokerID: 7})
	s.check("negative broker", &kmsg.UnregisterBrokerRequest{BrokerID: -1})
}

// addVoter sends only invalid changes. Their endpoint is the server's own controller listener.
func addVoter(s *session) {
	host, portText, _ := net.SplitHostPort(s.server.controller)
	port, _ := strconv.Atoi(portText)
	try := func(label string, edit func(*kmsg.AddRaftVoterRequest)) {
		req := &kmsg.AddRaftVoterRequest{
			ClusterID: new(nodes.ClusterID.String()), TimeoutMillis: timeoutMillis, VoterID: nodeID, VoterDirectoryID: nodes.Directory(nodeID),
			Listeners: []kmsg.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: host, Port: uint16(port)}}, AckWhenCommitted: true,
		}
		edit(req)
		s.check(label, req)
	}
	try("existing voter", func(*kmsg.AddRaftVoterRequest) {})
	try("existing id with another directory", func(r *kmsg.AddRaftVoterRequest) { r.VoterDirectoryID = nodes.Directory(7) })
	try("null cluster id", func(r *kmsg.AddRaftVoterRequest) { r.ClusterID = nil })
	try("wrong cluster id", func(r *kmsg.AddRaftVoterRequest) { r.ClusterID = new("another") })
	try("negative voter id", func(r *kmsg.AddRaftVoterRequest) { r.VoterID = -1 })
	try("zero directory id", func(r *kmsg.AddRaftVoterRequest) { r.VoterID, r.VoterDirectoryID = 7, [16]byte{} })
	try("no listeners", func(r *kmsg.AddRaftVoterRequest) { r.VoterID, r.Listeners = 7, nil })
	try("no controller listener", func(r *kmsg.AddRaftVoterRequest) { r.VoterID, r.Listeners[0].Name = 7, "OTHER" })
}

func removeVoter(s *session) {
	cluster := new(nodes.ClusterID.String())
	try := func(label string, cluster *string, id int32, directory [16]byte) {
		s.check(label, &kmsg.RemoveRaftVoterRequest{ClusterID: cluster, VoterID: id, VoterDirectoryID: directory})
	}
	try("unknown voter", cluster, 7, nodes.Directory(7))
	try("wrong directory id", cluster, nodeID, nodes.Directory(7))
	try("zero directory id", cluster, nodeID, [16]byte{})
	try("negative voter id", cluster, -1, nodes.Directory(7))
	try("null cluster id", nil, 7, nodes.Directory(7))
	try("wrong cluster id", new("another"), 7, nodes.Directory(7))
	try("only voter", cluster, nodeID, nodes.Directory(nodeID))
}
