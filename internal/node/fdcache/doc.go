// Package fdcache lets a node keep any number of files open with a bounded number of file descriptors.
//
// A file has a descriptor while it is in use. When the descriptors run out, the cache evicts a file that was not used
// recently: it closes the descriptor, and reopens the file by name on its next use. Callers see 3 guarantees:
//
//   - No write error is lost. The kernel reports a failed writeback reliably only to descriptors that were open at the
//     time, so a file that may have unsynced writes is synced before it is evicted. A failure is reported immediately,
//     and again by every later Sync.
//   - A name never leads to another file. The cache follows renames, and a removed file is never reopened.
//   - No operation fails with EMFILE or ENFILE. It evicts a file or waits, and retries.
//
// An operation holds at most one descriptor and never waits for a client while it does, so waiting cannot deadlock.
//
// Removed files that unread responses still refer to keep up to half of the budget. Beyond that, such a response fails
// and its connection is closed.
package fdcache
