// Package groups implements "kubectl highwater groups" and "kubectl highwater queues", which show, reset and delete
// consumer groups and share groups.
//
// collect.go queries the brokers, report.go combines their responses, and render.go prints the result. The files named
// queues_* do the same for share groups. Both commands use request.go, listing.go and ages.go.
//
// reset.go and delete.go serve both kinds of group. They read its offsets (stored.go) and plan a Change (change.go),
// which is shown, confirmed and applied (change_apply.go).
package groups
