// Package checkpoint maintains a data directory's checkpoint files: high watermarks, recovery points, log start offsets
// and cleaner offsets.
package checkpoint
