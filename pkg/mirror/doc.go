// Package mirror decides how the leader of a partition copies a partition of another cluster, with the same offsets.
//
// A [Copier] has no goroutine, clock or socket. Its caller sends the [Request] that it returns, and passes the response back.
//
// The log has local leader epochs, so the source's cannot reveal a truncation later on. Instead, a Copier compares the end of
// the log with the source before it appends, and again after anything that could hide a truncation: a new leader on either
// side, or any error. Each request names the source's leader epoch, so an election there always causes an error. The same
// comparison finds the common prefix for a failback, and nothing but the log has to be stored.
package mirror
