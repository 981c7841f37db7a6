package access

import (
	"fmt"
	"io"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func render(w io.Writer, e access.Explanation) {
	switch e.Mode {
	case access.Disabled:
		session.Wrap(w, "", "Authorization is disabled, so every client that connects may do everything. To enforce ACLs, set the ReplicaSet's spec.authorization.")
		return
	case access.Audit:
		session.Wrap(w, "", "The authorization mode is Audit, so every client that connects may do everything. The mode Enforce would apply these rules.")
		fmt.Fprintln(w)
	case access.Enforce:
	}
	switch {
	case len(e.Findings) == 0 && e.Restricted:
		session.Wrap(w, "", "No rule that you may see allows "+subject(e.Question)+".")
	case len(e.Findings) == 0:
		session.Wrap(w, "", "No rule allows "+subject(e.Question)+".")
	default:
		table := session.NewTable(w, "PRINCIPAL", "EFFECT", "OPERATIONS", "RULE")
		for _, f := range e.Findings {
			rule := describe(f.ACL)
			if f.SharedWith != "" {
				rule += ", shared with namespace " + f.SharedWith
			}
			table.Row(f.Principal, f.Effect, strings.Join(f.Operations, ","), rule)
		}
		table.Flush()
	}
	session.Section(w, "Notes", notes(e))
}

// subject describes a question, such as "Read on Topic orders for User:billing".
func subject(q access.Question) string {
	text := "any operation"
	if q.Operation != "" {
		text = q.Operation
	}
	if q.ResourceType != "" {
		text += " on " + resourceName(q.ResourceType, q.Resource, false)
	}
	if q.Principal != "" {
		text += " for " + q.Principal
	}
	if q.Host.IsValid() {
		text += " from " + q.Host.String()
	}
	return text
}

func describe(acl *access.Rule) string {
	if acl == nil {
		return "super user"
	}
	text := fmt.Sprintf("%s %s on %s", acl.Permission, acl.Operation, resourceName(acl.ResourceType, acl.Resource, acl.Prefixed))
	if acl.Host != metadata.ACLWildcard {
		text += " from " + acl.Host
	}
	return text
}

func resourceName(kind, name string, prefixed bool) string {
	switch {
	case kind == string(hwv1alpha1.ResourceCluster):
		return "the cluster"
	case prefixed:
		return fmt.Sprintf("%s prefix %q", kind, name)
	case name == metadata.ACLWildcard:
		return "every " + kind
	}
	return fmt.Sprintf("%s %q", kind, name)
}

func notes(e access.Explanation) (notes []string) {
	noteIf := func(note string, applies func(access.Finding) bool) {
		if slices.ContainsFunc(e.Findings, applies) {
			notes = append(notes, note)
		}
	}
	noteIf("User:* is every client, including anonymous ones.", func(f access.Finding) bool { return f.Principal == "User:*" })
	noteIf("Group:NAME is every client whose OIDC token has that group, apart from those with a Deny rule of their own.", func(f access.Finding) bool {
		return access.IsGroup(f.Principal)
	})
	noteIf("A Deny rule wins wherever it matches. An Allow rule is Overridden if it has no effect for that reason.", func(f access.Finding) bool {
		return f.Effect != access.EffectAllowed
	})
	noteIf("Create or Delete on the cluster allows creating or deleting any topic, even one with a Deny rule.", func(f access.Finding) bool {
		return e.ResourceType == string(hwv1alpha1.ResourceTopic) && f.ACL != nil && f.ACL.ResourceType == string(hwv1alpha1.ResourceCluster)
	})
	noteIf("A shared topic lists the namespace in spec.readers of its Topic. Removing it there ends this access.", func(f access.Finding) bool {
		return f.SharedWith != ""
	})
	if e.Restricted {
		notes = append(notes, "Without Describe on the cluster, you see only your own rules and, on resources that you may describe, those of your tenant's users and of its topics' readers.")
	}
	if e.Omitted > 0 {
		notes = append(notes, fmt.Sprintf("%d more rows are omitted; narrow the question with --for, --operation or --host.", e.Omitted))
	}
	return notes
}
