package log

import (
	"errors"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
)

var (
	// ErrOffsetOutOfRange reports that an offset is below the log start or beyond its end. Kafka:
	// OFFSET_OUT_OF_RANGE (1).
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrCorrupt reports that records are missing or corrupt. Kafka: KAFKA_STORAGE_ERROR (56).
	ErrCorrupt = logfile.ErrCorrupt
	// ErrNotContiguous reports that the batches of a follower don't continue its log; nothing was appended.
	ErrNotContiguous = errors.New("batches do not continue the log")
	// ErrTooLarge reports that an append does not fit in one segment. Kafka: RECORD_LIST_TOO_LARGE (18).
	ErrTooLarge = errors.New("append exceeds the maximum segment size")
	// ErrClosed reports that the log was closed.
	ErrClosed = errors.New("log is closed")
)
