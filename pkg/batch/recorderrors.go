package batch

import "fmt"

// MaxRecordErrors is how many invalid records of one batch Validate lists.
const MaxRecordErrors = 1000

// RecordError identifies a well-formed record that caused its batch to be rejected (KIP-467).
type RecordError struct {
	Index int32
	Err   error
}

func (e *RecordError) Error() string { return fmt.Sprintf("record at index %d: %v", e.Index, e.Err) }

func (e *RecordError) Unwrap() error { return e.Err }

// InvalidRecordsError lists the records that caused their batch to be rejected. It wraps the *RecordError that decides the
// error code, which as in Kafka is the first invalid timestamp, or else the first missing key.
type InvalidRecordsError struct {
	// Records are the first MaxRecordErrors invalid records, in order.
	Records []RecordError
	// Count is the number of all invalid records.
	Count int

	firstTimestamp *RecordError
}

func (e *InvalidRecordsError) Error() string {
	if e.Count == 1 {
		return e.Unwrap().Error()
	}
	return fmt.Sprintf("%d records are invalid, including the %v", e.Count, e.Unwrap())
}

func (e *InvalidRecordsError) Unwrap() error {
	switch {
	case e.firstTimestamp != nil:
		return e.firstTimestamp
	case len(e.Records) > 0:
		return &e.Records[0]
	}
	return nil
}

var errMissingKey = fmt.Errorf("%w: %w", ErrInvalid, ErrNoKey)

func (e *InvalidRecordsError) addMissingKey(index int32) {
	if e.Count++; e.Count <= MaxRecordErrors {
		e.Records = append(e.Records, RecordError{index, errMissingKey})
	}
}

func (e *InvalidRecordsError) addTimestamp(index int32, problem timestampError) {
	if e.firstTimestamp == nil {
		e.firstTimestamp = &RecordError{index, problem}
	}
	if e.Count++; e.Count <= MaxRecordErrors {
		e.Records = append(e.Records, RecordError{index, problem})
	}
}

// timestampError is a timestamp outside the topic's limits. Most are never reported, so the text is formatted on demand.
type timestampError struct {
	timestamp, nowMs, limitMs int64
	// logAppendTime is set instead if the producer claimed that timestamp type.
	logAppendTime bool
}

func (e timestampError) Error() string {
	switch {
	case e.logAppendTime:
		return fmt.Sprintf("%v: a producer must not set the timestamp type to LogAppendTime", ErrTimestamp)
	case e.timestamp > e.nowMs:
		return fmt.Sprintf("%v: %d is %d ms ahead of the broker's clock, message.timestamp.after.max.ms is %d",
			ErrTimestamp, e.timestamp, e.timestamp-e.nowMs, e.limitMs)
	}
	return fmt.Sprintf("%v: %d is too far behind the broker's clock (%d), message.timestamp.before.max.ms is %d",
		ErrTimestamp, e.timestamp, e.nowMs, e.limitMs)
}

func (timestampError) Unwrap() error { return ErrTimestamp }
