package replicas

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
)

// recoveryProgress tracks the opening of the logs that existed at startup. It is safe for concurrent use.
type recoveryProgress struct {
	mu                   sync.Mutex
	active               bool
	started              time.Time
	logs, logsDone       int
	bytes, bytesDone     int64 // to be read in total; read or skipped so far
	read, readBeforeNote int64 // since the process started
	noted                time.Time
}

func newRecoveryProgress() *recoveryProgress { return &recoveryProgress{} }

func (p *recoveryProgress) begin(logs int, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active, p.started, p.noted = true, time.Now(), time.Now()
	p.logs, p.bytes = logs, bytes
}

// scanned counts bytes of logs that were read and checked.
func (p *recoveryProgress) scanned(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.read += bytes
	p.bytesDone += bytes
}

// done counts a log that is open. rest is the part of its estimate that it did not read.
func (p *recoveryProgress) done(rest int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logsDone++
	p.bytesDone += rest
}

// end returns the totals.
func (p *recoveryProgress) end() (logs int, bytes int64, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.active {
		return 0, 0, 0
	}
	p.active = false
	return p.logs, p.read, time.Since(p.started)
}

// remaining returns the values for the metrics.
func (p *recoveryProgress) remaining() (logs int, bytes, read int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.active {
		logs, bytes = p.logs-p.logsDone, max(0, p.bytes-p.bytesDone)
	}
	return logs, bytes, p.read
}

// String formats the progress, such as "12 of 40 logs, 3.2 GiB of 12.0 GiB".
func (p *recoveryProgress) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := fmt.Sprintf("%d of %d logs", p.logsDone, p.logs)
	if p.bytes > 0 {
		text += fmt.Sprintf(", %s of %s", byteSize(p.bytesDone), byteSize(p.bytes))
	}
	return text
}

// rate returns the bytes read per second since its last call, and false if no recovery is in progress.
func (p *recoveryProgress) rate() (perSecond int64, active bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	elapsed := time.Since(p.noted)
	if !p.active || elapsed <= 0 {
		return 0, false
	}
	perSecond = int64(float64(p.read-p.readBeforeNote) / elapsed.Seconds())
	p.noted, p.readBeforeNote = time.Now(), p.read
	return perSecond, true
}

// byteSize formats a size with a binary unit.
func byteSize(n int64) string {
	const units = "KMGTPE"
	size, unit := float64(n), -1
	for size >= 1024 && unit < len(units)-1 {
		size, unit = size/1024, unit+1
	}
	if unit < 0 {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %ciB", size, units[unit])
}

// RemainingRecovery returns the number of logs that the broker has yet to open at startup, and the bytes to verify in
// them.
func (m *Manager) RemainingRecovery() (logs, bytes int64) {
	count, bytes, _ := m.openings.progress.remaining()
	return int64(count), bytes
}

// recoveryLogInterval is how often a recovering node logs its progress.
const recoveryLogInterval = 5 * time.Second

// recoveryCollector reports the progress at each scrape.
type recoveryCollector struct{ progress *recoveryProgress }

var (
	recoveryLogsDesc = prometheus.NewDesc("highwater_log_recovery_logs_remaining",
		"Logs still to be opened at startup. The broker stays fenced until this is 0.", nil, nil)
	recoveryBytesDesc = prometheus.NewDesc("highwater_log_recovery_bytes_remaining",
		"Log bytes still to be verified after an unclean shutdown.", nil, nil)
	recoveryReadDesc = prometheus.NewDesc("highwater_log_recovery_scanned_bytes_total",
		"Log bytes verified after an unclean shutdown.", nil, nil)
)

// Describe implements prometheus.Collector.
func (c recoveryCollector) Describe(out chan<- *prometheus.Desc) {
	out <- recoveryLogsDesc
	out <- recoveryBytesDesc
	out <- recoveryReadDesc
}

// Collect implements prometheus.Collector.
func (c recoveryCollector) Collect(out chan<- prometheus.Metric) {
	logs, bytes, read := c.progress.remaining()
	out <- prometheus.MustNewConstMetric(recoveryLogsDesc, prometheus.GaugeValue, float64(logs))
	out <- prometheus.MustNewConstMetric(recoveryBytesDesc, prometheus.GaugeValue, float64(bytes))
	out <- prometheus.MustNewConstMetric(recoveryReadDesc, prometheus.CounterValue, float64(read))
}

// recoveryLoop logs the progress of a long recovery.
func (q *openings) recoveryLoop(ctx context.Context) {
	loop.Every(ctx, recoveryLogInterval, func() {
		if rate, active := q.progress.rate(); active {
			q.env.Logger.Info("opening logs", "done", q.progress.String(), "rate", byteSize(rate)+"/s")
		}
	})
}
