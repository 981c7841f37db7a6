package raft

// resigned is the state of a former leader in the epoch that it led. It sends EndQuorumEpoch, so that the voters elect a
// successor without waiting for their fetch timeouts.
type resigned struct {
	*localReplica
	// successors are the other voters, the one with the longest log first. After a restart, they are unknown.
	successors    []ReplicaKey
	announcements broadcast
}

func newResigned(local *localReplica, successors []ReplicaKey) *resigned {
	r := &resigned{localReplica: local, successors: successors}
	r.announcements = newBroadcast(local, r.endQuorumEpochRequest)
	return r
}

func (r *resigned) endQuorumEpochRequest(ReplicaKey) Message {
	return &EndQuorumEpochRequest{
		ClusterID:  r.cfg.ClusterID,
		Leader:     r.cfg.Self.ID,
		Epoch:      r.state.Epoch,
		Successors: r.successors,
	}
}

// handleResponse handles a response to EndQuorumEpoch, and returns the leader and epoch that it reports, if any.
func (r *resigned) handleResponse(response Response) *LeaderInfo {
	request := r.announcements.complete(response.Correlation)
	if request == nil || response.Err != nil {
		return nil
	}
	m, ok := response.Msg.(*EndQuorumEpochResponse)
	if !ok {
		r.fatal("unexpected response %T to EndQuorumEpoch", response.Msg)
		return nil
	}
	request.done = m.Code == None
	return &m.Current
}
