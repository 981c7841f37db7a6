package nodeapi

// StartupPath is the route that responds with a Startup. A node serves it from when it begins to load its metadata.
const StartupPath = "/startup"

// Startup is the progress of the work that keeps a node from being ready. It is zero if there is none.
type Startup struct {
	// LoadingMetadata is true while the node reads its snapshot and applies the metadata log, until it first catches up.
	// It is false while the node has nothing to apply because it has not found a quorum leader, and during an install.
	LoadingMetadata bool `json:"loadingMetadata,omitempty"`
	// MetadataReadBytes is how much the loading node has read from its metadata directory. It reads the log several times.
	MetadataReadBytes int64 `json:"metadataReadBytes,omitempty"`
	// MetadataEndOffset is the end of the metadata log during a snapshot install. It advances after the download.
	MetadataEndOffset int64 `json:"metadataEndOffset,omitempty"`
	// RemainingLogs counts the logs that a broker has yet to open.
	RemainingLogs int64 `json:"remainingLogs,omitempty"`
	// RemainingBytes is how much it has yet to verify in them.
	RemainingBytes int64 `json:"remainingBytes,omitempty"`
}
