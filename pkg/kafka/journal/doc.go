// Package journal connects a coordinator's in-memory state to a compacted partition. It is pure: the caller performs the
// reads and writes and supplies the time.
//
// A coordinator changes its state first, adds the records that describe the change to a Journal, and defers the response
// until those records are committed. One write is in flight at a time, and changes made meanwhile share the next one. State
// never has to be rolled back: a coordinator that aborts a write discards its state and loads the partition again.
//
// A write must be appended only once. Repeating a transaction's records after its marker would add them to the next one.
package journal
