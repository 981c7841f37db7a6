package load

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// Meter measures what server processes use for a piece of work.
type Meter struct {
	// Servers are the processes under test, and Idle those of the other systems.
	Servers, Idle []int
	// Count adds system calls and context switches, which distorts the times.
	Count bool
}

// Measure waits until the servers are quiet, and then runs work, which produces about the given number of bytes and
// returns its number of records.
func (m *Meter) Measure(ctx context.Context, bytes int, work func() (records int, err error)) (report.Sample, error) {
	if err := errors.Join(m.settle(ctx), benchmark.TouchMemory(bytes*cluster.Size*5/4), benchmark.ResetPeakRSS(m.Servers)); err != nil {
		return report.Sample{}, err
	}
	var syscalls *benchmark.SyscallCounter
	if m.Count {
		var err error
		if syscalls, err = benchmark.CountSyscalls(m.Servers); err != nil {
			return report.Sample{}, err
		}
		defer syscalls.Close()
	}
	before, err := m.read()
	if err != nil {
		return report.Sample{}, err
	}
	began := time.Now()
	records, err := work()
	if err != nil {
		return report.Sample{}, err
	}
	sample := report.Sample{Records: int64(records), Elapsed: time.Since(began)}
	after, err := m.read()
	if err != nil {
		return report.Sample{}, err
	}
	sample.CPU, sample.IdleCPU = after.cpu-before.cpu, after.idle-before.idle
	// A JVM ends spare compiler threads, whose time then leaves the sum.
	sample.CompilerCPU = max(0, after.compiler-before.compiler)
	if m.Count {
		sample.Switches, sample.SyscallSource = after.switches-before.switches, syscalls.Source()
		if sample.Syscalls, err = syscalls.Read(); err != nil {
			return report.Sample{}, err
		}
	}
	sample.PeakRSS, err = benchmark.PeakRSS(m.Servers)
	return sample, err
}

type counters struct {
	cpu, idle, compiler time.Duration
	switches            int64
}

func (m *Meter) read() (c counters, err error) {
	var errs [4]error
	c.cpu, errs[0] = procs.CPUTime(m.Servers...)
	c.idle, errs[1] = procs.CPUTime(m.Idle...)
	c.compiler, errs[2] = benchmark.CompilerCPU(m.Servers)
	if m.Count {
		c.switches, errs[3] = benchmark.Switches(m.Servers)
	}
	return c, errors.Join(errs[:]...)
}

// settle writes back dirty pages, and waits up to 2 s for 100 ms in which all servers together use under 15% of a core.
// Work left over from the previous round is then not charged to the next.
func (m *Meter) settle(ctx context.Context) error {
	const window, quiet, attempts = 100 * time.Millisecond, 15 * time.Millisecond, 20
	unix.Sync()
	var previous time.Duration
	for attempt := range attempts {
		servers, err1 := procs.CPUTime(m.Servers...)
		idle, err2 := procs.CPUTime(m.Idle...)
		if err := errors.Join(err1, err2, ctx.Err()); err != nil || attempt > 0 && servers+idle-previous < quiet {
			return err
		}
		previous = servers + idle
		time.Sleep(window)
	}
	return nil
}
