package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// maxFindings bounds the findings of an access query. An ACL has at most 2.
func (h *queryHandler) maxFindings() int {
	acls, _ := h.image().ACLSize()
	return min(2*acls+len(h.policy.SuperUsers), access.MaxFindings)
}

// explainAccess shows a caller the principals and resources that it can also see in listings.
func (h *queryHandler) explainAccess(req *wire.Request, question access.Question) (access.Explanation, error) {
	image, policy := h.image(), h.policy
	policy.PrefixOf = tenantlimit.PrefixFinder(image)
	return policy.Explain(image, question, access.Viewer{
		Principal: req.Principal.String(), Groups: req.Groups,
		SeesAll: req.Permits(wire.OpDescribe, wire.ClusterResource), SeesPrincipal: h.visiblePrincipals(req),
		SeesResource: func(kind kmsg.ACLResourceType, name string) bool {
			return req.Permits(wire.OpDescribe, wire.Resource{Type: wire.ResourceType(kind), Name: name})
		},
	})
}
