// Package journal connects a coordinator's in-memory state to a compacted partition. It is pure: the caller performs the
// reads and writes and supplies the time.
//
// A coordinator changes its state first, adds the records that describe the change to a Journal, and defers the response
// until those records are committed. One batch is written at a time, and changes made meanwhile share the next one. Every
// record sets or deletes a key, so a write whose outcome is unknown can be repeated. State never has to be rolled back:
// a coordinator that gives up on a write discards its state and loads the partition again with a Reader.
package journal
