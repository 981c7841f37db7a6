package apitable

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResponseVersions returns the versions of an API that EstimateResponse knows.
func ResponseVersions(key kmsg.Key) (lowest, highest int16, known bool) {
	l, known := Responses[key]
	return l.MinVersion, l.MaxVersion, known
}

// EstimateResponse returns the bytes needed to decode a response from an untrusted server, given as its header and body.
func EstimateResponse(key kmsg.Key, version int16, response []byte) (int64, error) {
	l, known := Responses[key]
	if !known || version < l.MinVersion || version > l.MaxVersion {
		return 0, fmt.Errorf("version %d of %s has no layout", version, key.Name())
	}
	w := walker{in: kbin.Reader{Src: response}, version: version, flexible: version >= l.FlexibleFrom, response: true}
	w.in.Int32() // correlation id
	w.skipTaggedFields()
	w.skipStruct(l.Fields)
	if w.err == nil {
		w.err = w.in.Complete()
	}
	return w.cost, w.err
}
