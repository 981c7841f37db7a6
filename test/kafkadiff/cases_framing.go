package main

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/nodes"
)

var framingScenarios = []scenario{
	{name: "framing", generic: true, play: framing},
	{name: "API versions", keys: keys(kmsg.ApiVersions), play: apiVersions},
}

// headerBytes is the size of a request header without tagged fields.
const headerBytes = 10 + len(clientID)

// framing sends requests that cannot be decoded, so they have no effect.
func framing(s *session) {
	req := s.versioned(s.key.Request())
	if len(req.AppendTo(nil)) > 0 {
		s.checkFrame("truncated body", req, func(frame []byte) []byte { return frame[:len(frame)-1] })
	}
	s.checkFrame("truncated header", req, func(frame []byte) []byte { return frame[:headerBytes-1] })
	withVersion := func(label string, version int16) {
		s.checkFrame(label, req, func(frame []byte) []byte {
			binary.BigEndian.PutUint16(frame[2:], uint16(version))
			return frame
		})
	}
	if s.version == s.served[s.key].min {
		withVersion("version too low", s.version-1)
	}
	if s.version == s.served[s.key].max {
		withVersion("version too high", max(s.version, s.kafka[s.key].max)+1)
	}
}

func apiVersions(s *session) {
	request := func(name, version string) *kmsg.ApiVersionsRequest {
		return &kmsg.ApiVersionsRequest{ClientSoftwareName: name, ClientSoftwareVersion: version, NodeID: -1}
	}
	s.check("valid", request("kafkadiff", "1.0-rc.1"))
	if s.version >= 3 {
		s.check("empty software name", request("", "1"))
		s.check("invalid software name", request("no spaces", "1"))
		s.check("invalid software version", request("kafkadiff", "1."))
	}
	if s.version >= 5 {
		expecting := func(label string, cluster *string, node int32) {
			req := request("kafkadiff", "1")
			req.ClusterID, req.NodeID = cluster, node
			s.check(label, req)
		}
		cluster := new(nodes.ClusterID.String())
		expecting("this node", cluster, nodeID)
		expecting("another node", cluster, nodeID+1)
		expecting("negative node id", cluster, -2)
		expecting("another cluster", new("another"), nodeID)
		expecting("empty cluster id", new(""), nodeID)
		expecting("only a cluster id", cluster, -1)
		expecting("only a node id", nil, nodeID)
	}
	valid := s.versioned(request("kafkadiff", "1"))
	s.checkFrame("trailing bytes", valid, func(frame []byte) []byte { return append(frame, 1, 2, 3) })
	s.checkFrame("null client id", valid, func(frame []byte) []byte { return slices.Concat(frame[:8], []byte{0xff, 0xff}, frame[headerBytes:]) })
	s.checkFrame("empty frame", valid, func([]byte) []byte { return nil })
	for _, c := range []struct {
		label string
		key   kmsg.Key
	}{{"unknown key", 1000}, {"negative key", -1}, {"removed key", kmsg.LeaderAndISR}, {"controller key", kmsg.BrokerHeartbeat}} {
		s.checkFrame(c.label, valid, func(frame []byte) []byte {
			binary.BigEndian.PutUint16(frame, uint16(c.key))
			return frame
		})
	}
	tagged := request("kafkadiff", "1")
	tagged.UnknownTags.Set(99, []byte("future"))
	s.check("unknown tagged field", tagged)
}
