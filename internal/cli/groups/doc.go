// Package groups implements "kubectl highwater groups" and "kubectl highwater queues", which show the state, members
// and lag of consumer groups and of share groups.
//
// collect.go queries the brokers, report.go combines their responses, and render.go prints the result. The files named
// queues_* do the same for share groups. Both commands use request.go, listing.go and ages.go.
package groups
