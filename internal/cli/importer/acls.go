package importer

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// Limits of the User CRD.
const (
	maxACLRules     = 256
	maxResourceName = 255
)

// binding is one ACL of a principal. Its resource type and operation may be ones that a User cannot have.
type binding struct {
	resource  hwv1alpha1.ACLResourceType
	name      string
	prefixed  bool
	operation hwv1alpha1.ACLOperation
	deny      bool
	host      string
}

// operationsOn lists the operations that Kafka checks on each type of resource.
var operationsOn = map[hwv1alpha1.ACLResourceType][]hwv1alpha1.ACLOperation{
	hwv1alpha1.ResourceTopic:           {"All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "DescribeConfigs", "AlterConfigs"},
	hwv1alpha1.ResourceGroup:           {"All", "Read", "Delete", "Describe", "DescribeConfigs", "AlterConfigs"},
	hwv1alpha1.ResourceCluster:         {"All", "Create", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite"},
	hwv1alpha1.ResourceTransactionalID: {"All", "Write", "Describe"},
}

// implyDescribe lists the operations whose Allow also allows Describe, on any type of resource.
var implyDescribe = []hwv1alpha1.ACLOperation{"Read", "Write", "Delete", "Alter"}

// convertACLs merges the bindings that differ only in their operation. Leaving out an Allow can only narrow the access,
// so that is a warning. Leaving out a Deny could widen it, so that is an error.
func (a *account) convertACLs() ([]hwv1alpha1.ACLRule, error) {
	var rules []hwv1alpha1.ACLRule
	index := map[binding]int{}
	for _, b := range a.acls {
		if applies := operationsOn[b.resource]; applies != nil && !b.deny && !slices.Contains(applies, b.operation) && slices.Contains(implyDescribe, b.operation) {
			a.advise(note, "replaced %s on the resource type %s with Describe, which is all that it allows", b.operation, b.resource)
			b.operation = hwv1alpha1.OperationDescribe
		}
		rule, err := b.rule()
		switch {
		case operationsOn[b.resource] == nil:
			a.advise(warning, "dropped the ACLs on the resource type %s, which a User cannot have", b.resource)
			continue
		case !slices.Contains(operationsOn[b.resource], b.operation):
			a.advise(note, "dropped the operation %s on the resource type %s, to which it does not apply", b.operation, b.resource)
			continue
		case err != nil && b.deny:
			return nil, fmt.Errorf("it would have more access without its Deny ACL on %s %.100q, which cannot be converted: %w", b.resource, b.name, err)
		case err != nil:
			a.advise(warning, "dropped the Allow ACL on %s %.100q: %v", b.resource, b.name, err)
			continue
		}
		if strings.Contains(b.host, "/") {
			a.advise(warning, "its ACLs for the range %s have no effect before Kafka 4.4, but will have here; review them, "+
				"and set the ReplicaSet's spec.authorization.hostRanges, without which the User is rejected", b.host)
		}
		key := b
		key.operation = ""
		i, known := index[key]
		if !known {
			i, index[key], rules = len(rules), len(rules), append(rules, rule)
		}
		if !slices.Contains(rules[i].Operations, b.operation) {
			rules[i].Operations = append(rules[i].Operations, b.operation)
		}
	}
	if len(rules) > maxACLRules {
		return nil, fmt.Errorf("its ACLs need %d rules, and a User has at most %d; combine them with prefixes", len(rules), maxACLRules)
	}
	return rules, nil
}

// rule returns the binding without its operation, and with defaults left out.
func (b binding) rule() (rule hwv1alpha1.ACLRule, err error) {
	rule.Resource = hwv1alpha1.ACLResource{Type: b.resource, Name: b.name}
	if b.prefixed {
		rule.Resource.PatternType = hwv1alpha1.PatternPrefixed
	}
	if b.deny {
		rule.Permission = hwv1alpha1.PermissionDeny
	}
	if b.host != "*" {
		if err := access.CheckHost(b.host, true); err != nil {
			return rule, err
		}
		if address, _ := netip.ParseAddr(b.host); address.Zone() != "" || address.Is4In6() {
			return rule, fmt.Errorf("the host %.100q has a zone or is IPv4-mapped; write the plain address", b.host)
		}
		rule.Host = b.host
	}
	switch {
	case b.resource == hwv1alpha1.ResourceCluster:
		rule.Resource = hwv1alpha1.ACLResource{Type: b.resource}
	case b.name == "*" && !b.prefixed:
	case strings.HasSuffix(b.name, "*"):
		err = errors.New("in Kafka, * is a wildcard only as the whole name of a literal pattern; if a prefix was meant, add a Prefixed rule without the *")
	case b.name == "" || len(b.name) > maxResourceName || !isText(b.name):
		err = fmt.Errorf("a name needs 1 to %d printable characters in UTF-8", maxResourceName)
	case b.resource == hwv1alpha1.ResourceTopic && !topicPattern.MatchString(b.name):
		err = errors.New("no topic can have that name")
	}
	return rule, err
}

var topicPattern = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)
