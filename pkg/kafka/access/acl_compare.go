package access

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// Use is an operation that a principal may perform.
type Use struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	// Name ends with * if it stands for all names with that prefix.
	Name string `json:"name"`
	// Host is an example if the use concerns only some addresses.
	Host string `json:"host,omitempty"`
}

// Principals returns those that the ACLs name, in order.
func Principals(image *metadata.Image) []string {
	all := map[string]bool{}
	for e := range image.ACLs() {
		all[e.Principal] = true
	}
	return slices.Sorted(maps.Keys(all))
}

// CompareUses returns what the source's ACLs let a principal do with some topics, and the part of it that the target's do
// not. The uses are Read and Write on the topics, Read on the groups of a reader, and Write on the transactional ids of a
// writer. For User:*, they are those of a principal without ACLs of its own.
func CompareUses(source, target *metadata.Image, principal string, topics []string) (allowed, lost []Use) {
	c := comparison{source: source, target: target, principal: principal}
	c.hosts = c.decisiveHosts()
	for op, companion := range map[kmsg.ACLOperation]kmsg.ACLResourceType{
		kmsg.ACLOperationRead: kmsg.ACLResourceTypeGroup, kmsg.ACLOperationWrite: kmsg.ACLResourceTypeTransactionalId,
	} {
		before := len(c.allowed)
		compare := c.comparer(kmsg.ACLResourceTypeTopic, op)
		for _, topic := range topics {
			compare(topic, topic, metadata.ACLSet.On)
		}
		if len(c.allowed) == before {
			continue
		}
		compare = c.comparer(companion, op)
		for _, e := range c.aclsIn(source) {
			if e.ResourceType == int8(companion) && allows(e) && allowing(op)&bit(kmsg.ACLOperation(e.Operation)) != 0 {
				shown := e.ResourceName
				if isPrefixed(e) {
					shown += "*"
				}
				name, rightsOn := patternOf(e)
				compare(shown, name, rightsOn)
			}
		}
	}
	return sortUses(c.allowed), sortUses(c.lost)
}

func sortUses(uses []Use) []Use {
	slices.SortFunc(uses, func(a, b Use) int {
		return slices.Compare([]string{a.Operation, a.Resource, a.Host, a.Name}, []string{b.Operation, b.Resource, b.Host, b.Name})
	})
	return slices.Compact(uses)
}

type comparison struct {
	source, target *metadata.Image
	principal      string
	hosts          []netip.Addr
	allowed, lost  []Use
}

// aclsIn returns the ACLs that apply to the principal.
func (c *comparison) aclsIn(image *metadata.Image) []*ACLEntry {
	return slices.AppendSeq(slices.Collect(image.ACLsOfPrincipal(c.principal)), image.ACLsOfPrincipal("User:"+metadata.ACLWildcard))
}

// decisiveHosts starts with the zero value, for a host that no ACL names. Verdicts change only where a range begins or ends.
func (c *comparison) decisiveHosts() []netip.Addr {
	hosts := []netip.Addr{{}}
	for _, e := range slices.Concat(c.aclsIn(c.source), c.aclsIn(c.target)) {
		first, after := boundsOf(e.Host)
		hosts = append(hosts, first, after)
	}
	slices.SortFunc(hosts, netip.Addr.Compare)
	return slices.Compact(hosts)
}

// comparer returns a function that compares an operation on one resource or pattern, from every host.
func (c *comparison) comparer(resource kmsg.ACLResourceType, op kmsg.ACLOperation) func(shown, name string, rightsOn func(metadata.ACLSet, string) metadata.ACLRights) {
	var there, here []Rules
	for _, host := range c.hosts {
		caller := Caller{Host: host}
		caller.PrincipalType, caller.PrincipalName, _ = strings.Cut(c.principal, ":")
		there, here = append(there, RulesFor(c.source, caller, resource)), append(here, RulesFor(c.target, caller, resource))
	}
	operationName, resourceName := operationNames[op], resourceTypeNames[resource]
	return func(shown, name string, rightsOn func(metadata.ACLSet, string) metadata.ACLRights) {
		use, listed := Use{Operation: operationName, Resource: resourceName, Name: shown}, false
		for i, host := range c.hosts {
			if there[i].check(op, name, rightsOn) != Allowed {
				continue
			}
			if !listed {
				c.allowed, listed = append(c.allowed, use), true
			}
			if here[i].check(op, name, rightsOn) != Allowed {
				if host.IsValid() {
					use.Host = host.String()
				}
				c.lost = append(c.lost, use)
				return
			}
		}
	}
}
