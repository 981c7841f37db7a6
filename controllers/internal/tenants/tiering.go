package tenants

import "github.com/highwater-io/highwater/pkg/nodeapi"

// TieringText returns a leader's problem for a tenant's object. It omits the store's error, which can name the bucket,
// its prefix and its address.
func TieringText(problem nodeapi.TieringProblem) string {
	if problem.Retrying || problem.Reason == nodeapi.StoreUnreachable || problem.Reason == nodeapi.AccessDenied {
		return "the leader's requests to the bucket fail, and it retries; ask the administrator of the ReplicaSet"
	}
	return problem.Message
}
