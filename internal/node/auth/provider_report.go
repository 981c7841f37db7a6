package auth

import "github.com/highwater-io/highwater/pkg/nodeapi"

// Report is Problem for the operator. It includes a first fetch that has not ended, because the operator takes the
// absence of a report as proof that the broker accepts tokens.
func (p *Provider) Report() (nodeapi.OIDCProblem, bool) {
	if s := p.state.Load(); s.keys == nil && s.problem == nil {
		return nodeapi.OIDCProblem{Listener: p.Listener, Pending: true, Message: "the first fetch has not ended"}, true
	}
	return p.Problem()
}
