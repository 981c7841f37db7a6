package main

import "strings"

// atomicConditions makes each condition one field for server-side apply. Other writers can still add their own. The
// API server otherwise tracks 6 fields for each, which are most of an object's managedFields, and it decodes those
// several times for every write and every watch event.
func atomicConditions(crd string) string {
	var out strings.Builder
	for line := range strings.Lines(crd) {
		if indent, _, isCondition := strings.Cut(line, "description: Condition contains details"); isCondition {
			out.WriteString(indent + "x-kubernetes-map-type: atomic\n")
		}
		out.WriteString(line)
	}
	return out.String()
}
