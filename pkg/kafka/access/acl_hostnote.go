package access

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// hostNotePrefix starts the resource name of a host note, which continues with RESOURCETYPE_HOST_NAME.
const hostNotePrefix = "hwhost_"

// HostNotes returns the host notes that a principal needs once it has only the remaining ACLs. history has its earlier
// ACLs, newest first. The result has no IDs.
//
// A host note records the host of a withdrawn Allow, so that a User whose rule omits that host does not gain every
// other one. Like a login grant, it is an ACL on the resource type User: it authorizes no request, backups include it,
// and every release can read it. It is a Deny, so that no release mistakes it for a grant.
//
// The newest information on a resource and an operation decides: an Allow that remains or that applied to every host
// needs no note. There is none for a host that no User can specify, or for a name that leaves no room for the host.
func HostNotes(remaining []ACLEntry, history ...[]ACLEntry) (notes []ACLEntry) {
	decided := map[target]bool{}
	for _, e := range remaining {
		if allows(&e) {
			decided[targetOf(e)] = true
		}
	}
	for _, acls := range history {
		var allowed, noted []ACLEntry
		for _, e := range acls {
			if allow, isNote := NotedAllow(&e); isNote {
				noted = append(noted, allow)
			} else if allows(&e) {
				allowed = append(allowed, e)
				decided[targetOf(e)] = decided[targetOf(e)] || e.Host == metadata.ACLWildcard
			}
		}
		for _, candidates := range [][]ACLEntry{allowed, noted} {
			candidates = slices.DeleteFunc(candidates, func(e ACLEntry) bool { return decided[targetOf(e)] })
			for _, e := range candidates {
				decided[targetOf(e)] = true
				if note := hostNote(e); CheckHost(e.Host, true) == nil && !strings.Contains(e.Host, "%") && ValidateACL(&note) == nil {
					notes = append(notes, note)
				}
			}
		}
	}
	return notes
}

func allows(e *ACLEntry) bool { return e.PermissionType == int8(kmsg.ACLPermissionTypeAllow) }

// target is what an ACL applies to, from any host.
type target struct {
	resourceType, patternType, operation int8
	name                                 string
}

func targetOf(e ACLEntry) target {
	return target{e.ResourceType, e.PatternType, e.Operation, e.ResourceName}
}

// hostNote has the host in its name, because a cluster can reject a range as the host of a new ACL.
func hostNote(allow ACLEntry) ACLEntry {
	return ACLEntry{
		ResourceType: int8(kmsg.ACLResourceTypeUser), PatternType: allow.PatternType,
		ResourceName: fmt.Sprintf("%s%d_%s_%s", hostNotePrefix, allow.ResourceType, allow.Host, allow.ResourceName),
		Principal:    allow.Principal, Host: metadata.ACLWildcard, Operation: allow.Operation, PermissionType: int8(kmsg.ACLPermissionTypeDeny),
	}
}

// NotedAllow returns the withdrawn Allow that an ACL records, if that is a host note.
func NotedAllow(e *ACLEntry) (allow ACLEntry, isNote bool) {
	rest, prefixed := strings.CutPrefix(e.ResourceName, hostNotePrefix)
	if !prefixed || e.ResourceType != int8(kmsg.ACLResourceTypeUser) || allows(e) {
		return ACLEntry{}, false
	}
	parts := strings.SplitN(rest, "_", 3)
	resourceType, err := strconv.ParseInt(parts[0], 10, 8)
	if err != nil || len(parts) < 3 {
		return ACLEntry{}, false
	}
	return ACLEntry{
		ResourceType: int8(resourceType), PatternType: e.PatternType, ResourceName: parts[2],
		Principal: e.Principal, Host: parts[1], Operation: e.Operation, PermissionType: int8(kmsg.ACLPermissionTypeAllow),
	}, true
}
