package kafkaapi

import "github.com/highwater-io/highwater/internal/wire"

// topicOperations returns the operations that the request's principal may perform on a topic (KIP-430).
func topicOperations(req *wire.Request, name string) int32 {
	return operationBits(req, topicResource(name),
		wire.OpRead, wire.OpWrite, wire.OpCreate, wire.OpDelete, wire.OpAlter, wire.OpDescribe, wire.OpDescribeConfigs, wire.OpAlterConfigs)
}

// clusterOperations returns the operations that the request's principal may perform on the cluster, or none if it may
// not describe the cluster.
func clusterOperations(req *wire.Request) int32 {
	if !req.Permits(wire.OpDescribe, wire.ClusterResource) {
		return 0
	}
	return operationBits(req, wire.ClusterResource,
		wire.OpCreate, wire.OpAlter, wire.OpDescribe, wire.OpClusterAction, wire.OpDescribeConfigs, wire.OpAlterConfigs, wire.OpIdempotentWrite)
}

// groupOperations is topicOperations for a group.
func groupOperations(req *wire.Request, id string) int32 {
	return operationBits(req, groupResource(id), wire.OpRead, wire.OpDelete, wire.OpDescribe, wire.OpDescribeConfigs, wire.OpAlterConfigs)
}

// operationBits has a bit, at the operation's code, for each of the candidates that is allowed.
func operationBits(req *wire.Request, resource wire.Resource, candidates ...wire.Operation) (bits int32) {
	for _, op := range candidates {
		if req.Permits(op, resource) {
			bits |= 1 << op
		}
	}
	return bits
}
