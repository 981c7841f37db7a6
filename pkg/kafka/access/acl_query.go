package access

import (
	"net/netip"

	"github.com/highwater-io/highwater/pkg/kafka/brokerquery"
)

// ExplainQuery asks a broker for the result of [Policy.Explain].
const ExplainQuery brokerquery.Kind[Question, Explanation] = "access"

// MaxFindings limits an Explanation.
const MaxFindings = 5000

// Mode is what a broker does with a request that no ACL allows.
type Mode string

// The modes, as in a ReplicaSet's spec.authorization.
const (
	Disabled Mode = "Disabled"
	Audit    Mode = "Audit"
	Enforce  Mode = "Enforce"
)

// Question selects the rules to explain. Resource types and operations have the names of a User's spec.acls. A Question
// without a ResourceType and a Principal is about its sender.
type Question struct {
	// ResourceType and Resource select one resource, which need not exist. The cluster needs no name.
	ResourceType string `json:"resourceType,omitempty"`
	Resource     string `json:"resource,omitempty"`
	// Principal is in Kafka's notation, such as User:billing.
	Principal string     `json:"principal,omitempty"`
	Host      netip.Addr `json:"host,omitzero"`
	Operation string     `json:"operation,omitempty"`
}

// Explanation is the response to a Question.
type Explanation struct {
	Question
	Mode Mode `json:"mode"`
	// Findings is empty in the mode Disabled, which allows everything.
	Findings []Finding `json:"findings"`
	// Restricted means that the sender may not see all principals and resources, and Findings has only those that it may.
	Restricted bool `json:"restricted,omitempty"`
	// Omitted counts the findings beyond MaxFindings.
	Omitted int `json:"omitted,omitempty"`
}

// Effect is what a rule does for some operations.
type Effect string

// The effects. A Deny rule always takes effect, so it is an exception to every wider Allow rule.
const (
	EffectAllowed Effect = "Allowed"
	EffectDenied  Effect = "Denied"
	// EffectOverridden is that of an Allow rule that a Deny rule covers completely.
	EffectOverridden Effect = "Overridden"
)

// Finding is one effect of one rule.
type Finding struct {
	Principal string `json:"principal"`
	Effect    Effect `json:"effect"`
	// Operations includes those that the rule implies.
	Operations []string `json:"operations"`
	// ACL is nil for a super user, which may do everything.
	ACL *Rule `json:"acl,omitempty"`
	// SharedWith is the principal's namespace if that is a tenant, and the rule is for a topic outside its prefix.
	SharedWith string `json:"sharedWith,omitempty"`
}

// Rule is an ACL without its principal.
type Rule struct {
	// Permission is Allow or Deny.
	Permission   string `json:"permission"`
	Operation    string `json:"operation"`
	ResourceType string `json:"resourceType"`
	Resource     string `json:"resource"`
	Prefixed     bool   `json:"prefixed,omitempty"`
	Host         string `json:"host"`
}
