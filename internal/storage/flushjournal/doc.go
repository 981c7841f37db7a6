// Package flushjournal makes small appends to many files durable with one sync. It copies the appended bytes to a journal, and
// writes them back after a power loss. docs/adr/0045-flush-journal.md gives the reasons.
//
// Each entry names a guard: a file beside its target, whose name is never reused. Replay ignores an entry whose guard is gone.
// The target's owner keeps these rules, which make it harmless to replay any entry at any time:
//
//   - The guard, the target and the target's earlier bytes are durable before an entry is added.
//   - While the guard exists, the target only grows. To change it in another way, the owner syncs it and durably removes the guard.
//
// The journal alternates between 2 files. One is overwritten or erased only after Recycle has synced the targets of all its entries.
package flushjournal
