package rpc

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
)

// The lowest and highest version that this package reads and writes, by API key. The quorum's listener advertises them.
var Versions = map[int16][2]int16{
	int16(kmsg.Fetch):            {12, 18},
	int16(kmsg.Vote):             {0, 2},
	int16(kmsg.BeginQuorumEpoch): {0, 1},
	int16(kmsg.EndQuorumEpoch):   {0, 1},
	int16(kmsg.DescribeQuorum):   {0, 2},
	int16(kmsg.FetchSnapshot):    {0, 1},
	int16(kmsg.AddRaftVoter):     {0, 1},
	int16(kmsg.RemoveRaftVoter):  {0, 0},
	int16(kmsg.UpdateRaftVoter):  {0, 0},
	// Version 4 is the first to report a feature whose minimum version is 0 (KAFKA-17011).
	int16(kmsg.ApiVersions): {3, 4},
}

// MinVersion returns the lowest version of a request that preserves the message's meaning. If a peer supports only older
// ones, the caller must report raft.ErrUnsupportedVersion.
func MinVersion(m raft.Message) int16 {
	switch m := m.(type) {
	case *raft.VoteRequest:
		if m.PreVote {
			return 2 // KIP-996
		}
	case *raft.FetchRequest:
		return 12 // lastFetchedEpoch, KIP-595
	case *raft.KRaftVersionsRequest:
		return 3 // features, KIP-584
	}
	return 0
}

// ToRequest converts a request to Kafka's format, with the fields of all versions. It panics if m is not a request.
func ToRequest(m raft.Message) kmsg.Request {
	switch m := m.(type) {
	case *raft.VoteRequest:
		return voteRequest(m)
	case *raft.BeginQuorumEpochRequest:
		return beginQuorumEpochRequest(m)
	case *raft.EndQuorumEpochRequest:
		return endQuorumEpochRequest(m)
	case *raft.FetchRequest:
		return fetchRequest(m)
	case *raft.FetchSnapshotRequest:
		return fetchSnapshotRequest(m)
	case *raft.AddVoterRequest:
		return addVoterRequest(m)
	case *raft.RemoveVoterRequest:
		return removeVoterRequest(m)
	case *raft.UpdateVoterRequest:
		return updateVoterRequest(m)
	case *raft.KRaftVersionsRequest:
		return apiVersionsRequest()
	}
	panic("rpc: not a request of the quorum")
}

func clusterID(id string) *string {
	if id == "" {
		return nil
	}
	return &id
}

func voteRequest(m *raft.VoteRequest) *kmsg.VoteRequest {
	p := kmsg.NewVoteRequestTopicPartition()
	p.CandidateEpoch = int32(m.Epoch)
	p.CandidateID = int32(m.Candidate.ID)
	p.CandidateDirectoryID = m.Candidate.DirectoryID
	p.VoterDirectoryID = m.Voter.DirectoryID
	p.LastOffsetEpoch = int32(m.LastEpoch)
	p.LastOffset = int64(m.EndOffset)
	p.PreVote = m.PreVote
	t := kmsg.NewVoteRequestTopic()
	t.Topic = ident.MetadataTopic
	t.Partitions = append(t.Partitions, p)
	req := kmsg.NewPtrVoteRequest()
	req.ClusterID = clusterID(m.ClusterID)
	req.VoterID = int32(m.Voter.ID)
	req.Topics = append(req.Topics, t)
	return req
}

func beginQuorumEpochRequest(m *raft.BeginQuorumEpochRequest) *kmsg.BeginQuorumEpochRequest {
	p := kmsg.NewBeginQuorumEpochRequestTopicPartition()
	p.VoterDirectoryID = m.Voter.DirectoryID
	p.LeaderID = int32(m.Leader)
	p.LeaderEpoch = int32(m.Epoch)
	t := kmsg.NewBeginQuorumEpochRequestTopic()
	t.Topic = ident.MetadataTopic
	t.Partitions = append(t.Partitions, p)
	req := kmsg.NewPtrBeginQuorumEpochRequest()
	req.ClusterID = clusterID(m.ClusterID)
	req.VoterID = int32(m.Voter.ID)
	req.Topics = append(req.Topics, t)
	for _, e := range m.Endpoints {
		le := kmsg.NewBeginQuorumEpochRequestLeaderEndpoint()
		le.Name, le.Host, le.Port = e.Name, e.Host, e.Port
		req.LeaderEndpoints = append(req.LeaderEndpoints, le)
	}
	return req
}

func endQuorumEpochRequest(m *raft.EndQuorumEpochRequest) *kmsg.EndQuorumEpochRequest {
	p := kmsg.NewEndQuorumEpochRequestTopicPartition()
	p.LeaderID = int32(m.Leader)
	p.LeaderEpoch = int32(m.Epoch)
	for _, s := range m.Successors {
		p.PreferredSuccessors = append(p.PreferredSuccessors, int32(s.ID))
		c := kmsg.NewEndQuorumEpochRequestTopicPartitionPreferredCandidate()
		c.CandidateID, c.CandidateDirectoryID = int32(s.ID), s.DirectoryID
		p.PreferredCandidates = append(p.PreferredCandidates, c)
	}
	t := kmsg.NewEndQuorumEpochRequestTopic()
	t.Topic = ident.MetadataTopic
	t.Partitions = append(t.Partitions, p)
	req := kmsg.NewPtrEndQuorumEpochRequest()
	req.ClusterID = clusterID(m.ClusterID)
	req.Topics = append(req.Topics, t)
	return req
}

// strictMaxBytesTag marks the partition of a fetch with StrictMaxBytes. Kafka and earlier releases ignore it.
const strictMaxBytesTag = 10100

func fetchRequest(m *raft.FetchRequest) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.CurrentLeaderEpoch = int32(m.Epoch)
	p.FetchOffset = int64(m.Offset)
	p.LastFetchedEpoch = int32(m.LastEpoch)
	p.PartitionMaxBytes = m.MaxBytes
	p.ReplicaDirectoryID = m.Replica.DirectoryID
	p.HighWatermark = int64(m.HighWatermark)
	if m.StrictMaxBytes {
		p.UnknownTags.Set(strictMaxBytesTag, []byte{1})
	}
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.TopicID = ident.MetadataTopic, ident.MetadataTopicID
	t.Partitions = append(t.Partitions, p)
	req := kmsg.NewPtrFetchRequest()
	req.ClusterID = clusterID(m.ClusterID)
	req.ReplicaID, req.ReplicaState.ID = int32(m.Replica.ID), int32(m.Replica.ID)
	req.MaxBytes = m.MaxBytes
	req.MaxWaitMillis = int32(m.MaxWait.Milliseconds())
	req.Topics = append(req.Topics, t)
	return req
}

// FromRequest converts a request from Kafka's format. If it is not a valid request for the metadata quorum, the message is
// nil and the response has the error.
func FromRequest(req kmsg.Request) (raft.Message, kmsg.Response) {
	var m raft.Message
	switch req := req.(type) {
	case *kmsg.VoteRequest:
		m = fromVote(req)
	case *kmsg.BeginQuorumEpochRequest:
		m = fromBegin(req)
	case *kmsg.EndQuorumEpochRequest:
		m = fromEnd(req)
	case *kmsg.FetchRequest:
		m = fromFetch(req)
	case *kmsg.FetchSnapshotRequest:
		m = fromFetchSnapshot(req)
	case *kmsg.AddRaftVoterRequest:
		m = fromAddVoter(req)
	case *kmsg.RemoveRaftVoterRequest:
		m = fromRemoveVoter(req)
	case *kmsg.UpdateRaftVoterRequest:
		m = fromUpdateVoter(req)
	case *kmsg.ApiVersionsRequest:
		m = &raft.KRaftVersionsRequest{}
	default:
		return nil, Reject(req, raft.UnsupportedVersion)
	}
	if m == nil {
		return nil, Reject(req, raft.InvalidRequest)
	}
	return m, nil
}

func stringOf(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func key(id int32, directory [16]byte) raft.ReplicaKey {
	if id < 0 {
		return raft.NoReplica
	}
	return raft.ReplicaKey{ID: ident.NodeID(id), DirectoryID: directory}
}

func fromVote(req *kmsg.VoteRequest) raft.Message {
	if len(req.Topics) != 1 || req.Topics[0].Topic != ident.MetadataTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return nil
	}
	p := &req.Topics[0].Partitions[0]
	return &raft.VoteRequest{
		ClusterID: stringOf(req.ClusterID),
		Voter:     key(req.VoterID, p.VoterDirectoryID),
		Candidate: raft.ReplicaKey{ID: ident.NodeID(p.CandidateID), DirectoryID: p.CandidateDirectoryID},
		Epoch:     ident.Epoch(p.CandidateEpoch),
		LastEpoch: ident.Epoch(p.LastOffsetEpoch),
		EndOffset: ident.Offset(p.LastOffset),
		PreVote:   p.PreVote,
	}
}

func fromBegin(req *kmsg.BeginQuorumEpochRequest) raft.Message {
	if len(req.Topics) != 1 || req.Topics[0].Topic != ident.MetadataTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return nil
	}
	p := &req.Topics[0].Partitions[0]
	m := &raft.BeginQuorumEpochRequest{
		ClusterID: stringOf(req.ClusterID),
		Voter:     key(req.VoterID, p.VoterDirectoryID),
		Leader:    ident.NodeID(p.LeaderID),
		Epoch:     ident.Epoch(p.LeaderEpoch),
	}
	for _, e := range req.LeaderEndpoints {
		m.Endpoints = append(m.Endpoints, raft.Endpoint{Name: e.Name, Host: e.Host, Port: e.Port})
	}
	return m
}

func fromEnd(req *kmsg.EndQuorumEpochRequest) raft.Message {
	if len(req.Topics) != 1 || req.Topics[0].Topic != ident.MetadataTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return nil
	}
	p := &req.Topics[0].Partitions[0]
	m := &raft.EndQuorumEpochRequest{
		ClusterID: stringOf(req.ClusterID),
		Leader:    ident.NodeID(p.LeaderID),
		Epoch:     ident.Epoch(p.LeaderEpoch),
	}
	for _, c := range p.PreferredCandidates {
		m.Successors = append(m.Successors, key(c.CandidateID, c.CandidateDirectoryID))
	}
	if req.Version == 0 {
		for _, id := range p.PreferredSuccessors {
			m.Successors = append(m.Successors, key(id, ident.ZeroUUID))
		}
	}
	return m
}

func fromFetch(req *kmsg.FetchRequest) raft.Message {
	if len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].Partition != 0 {
		return nil
	}
	t := &req.Topics[0]
	if req.Version >= 13 && t.TopicID != ident.MetadataTopicID || req.Version < 13 && t.Topic != ident.MetadataTopic {
		return nil
	}
	p := &t.Partitions[0]
	replica := req.ReplicaID
	if req.Version >= 15 {
		replica = req.ReplicaState.ID
	}
	m := &raft.FetchRequest{
		ClusterID:     stringOf(req.ClusterID),
		Replica:       key(replica, p.ReplicaDirectoryID),
		Epoch:         ident.Epoch(p.CurrentLeaderEpoch),
		Offset:        ident.Offset(p.FetchOffset),
		LastEpoch:     ident.Epoch(p.LastFetchedEpoch),
		HighWatermark: ident.Offset(p.HighWatermark),
		MaxBytes:      req.MaxBytes,
		MaxWait:       time.Duration(req.MaxWaitMillis) * time.Millisecond,
	}
	p.UnknownTags.Each(func(tag uint32, _ []byte) { m.StrictMaxBytes = m.StrictMaxBytes || tag == strictMaxBytesTag })
	if p.PartitionMaxBytes > 0 {
		// Kafka's own raft client leaves it at 0.
		m.MaxBytes = min(m.MaxBytes, p.PartitionMaxBytes)
	}
	return m
}
