// Package ui implements kubectl highwater ui: a read-only page that shows the reports of the other commands.
//
// The page polls one route for each panel, so a broker that hangs delays only the panels that need it. reports.go reads
// the cluster on demand and shares each result briefly, so several tabs cost as much as one. A hidden tab does not poll.
// server.go admits only requests that have the token and a loopback Host.
//
// The directory page is served as it is written, without a build step. Its modules create all nodes through dom.js, and
// the Content-Security-Policy rejects every way of parsing a string as markup.
package ui
