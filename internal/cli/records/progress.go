package records

import (
	"fmt"
	"io"
	"time"
)

// The time between two reports grows with the age of a scan, within these bounds.
const (
	minProgressInterval = 2 * time.Second
	maxProgressInterval = 30 * time.Second
)

// progress reports how far a scan has come. A short scan reports nothing.
type progress struct {
	out io.Writer
	// total is the number of offsets that the scan began with.
	total int64
	// hints follow the first report.
	hints         []string
	started, last time.Time
}

func (p *progress) update(now time.Time, remaining spans, printed int64) {
	elapsed := now.Sub(p.started)
	if now.Sub(p.last) < min(max(elapsed/4, minProgressInterval), maxProgressInterval) {
		return
	}
	done := p.total - remaining.offsets()
	fmt.Fprintf(p.out, "Scanned %d of %d offsets (%d%%) in %s, and printed %d.\n", done, p.total, 100*done/p.total, elapsed.Round(time.Second), printed)
	for _, hint := range p.hints {
		fmt.Fprintln(p.out, hint)
	}
	p.last, p.hints = now, nil
}
