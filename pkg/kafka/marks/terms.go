package marks

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// TermsResource is the name of the resource of type metadata.ResourceBroker.
	TermsResource = "highwater.terms"
	// KeptTerms is how many terms the metadata keeps.
	KeptTerms = 1000
	// RecoveryGap is how many offsets the recovery of a lost quorum skips.
	RecoveryGap = 1 << 32
)

// Term is the time in which one process is the active controller.
type Term struct {
	// Offset is that of the record that begins the term.
	Offset ident.Offset `json:"offset"`
	// StartedAtMs is when the process started, in ms since 1970.
	StartedAtMs int64 `json:"startedAtMs"`
}

// BeginTerm returns the records that add a term, and that remove the oldest beyond Kept.
func BeginTerm(image *metadata.Image, t Term) []metadata.Record {
	records := []metadata.Record{t.record(new(strconv.FormatInt(t.StartedAtMs, 10)))}
	if known := TermsOf(image).Terms; len(known) >= KeptTerms {
		records = append(records, known[0].record(nil))
	}
	return records
}

// record has a key that sorts by offset.
func (t Term) record(value *string) metadata.Record {
	return &metadata.ConfigRecord{
		ResourceType: metadata.ResourceBroker, ResourceName: TermsResource,
		Name: fmt.Sprintf("%020d", t.Offset), Value: value,
	}
}

// TermHistory is a committed offset of a metadata log, and the latest terms up to there in ascending order.
type TermHistory struct {
	Offset ident.Offset `json:"offset"`
	Terms  []Term       `json:"terms,omitempty"`
}

// TermsOf returns the history of an image.
func TermsOf(image *metadata.Image) (h TermHistory) {
	h.Offset, _ = image.Position()
	for key, value := range image.Config(metadata.ResourceBroker, TermsResource).All() {
		offset, keyErr := strconv.ParseInt(key, 10, 64)
		startedAtMs, valueErr := strconv.ParseInt(value, 10, 64)
		if keyErr == nil && valueErr == nil {
			h.Terms = append(h.Terms, Term{ident.Offset(offset), startedAtMs})
		}
	}
	return h
}

// Agrees reports whether one of 2 histories is a prefix of the other. It is false if h no longer has the terms that
// would show it. Either may be the longer one, because brokers apply the log independently.
func (h TermHistory) Agrees(other TermHistory) bool {
	offset := min(h.Offset, other.Offset)
	ours := h.termAt(offset)
	return ours == other.termAt(offset) && (ours != Term{} || len(h.Terms) < KeptTerms)
}

// termAt returns the zero value for an offset before the first term.
func (h TermHistory) termAt(offset ident.Offset) Term {
	for _, t := range slices.Backward(h.Terms) {
		if t.Offset <= offset {
			return t
		}
	}
	return Term{}
}
