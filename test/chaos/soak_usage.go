package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/nodes"
)

const sampleInterval = 5 * time.Second

// life is the samples of a gauge from one process. Those of volumes, topics and the active controller have a single life.
type life struct {
	pid int
	oracle.Series
}

func (l *life) span() time.Duration { return l.Samples[len(l.Samples)-1].At - l.Samples[0].At }

// usage samples the resources of every node, of the operator and of this process.
type usage struct {
	began   time.Time
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	lives map[gauge][]*life
}

func (s *soak) startUsage(ctx context.Context) (*usage, error) {
	pods, volumes := slices.Concat(s.dataPods, s.voterPods), map[string]string{}
	for _, pod := range pods {
		var err error
		if volumes[pod], err = s.ClaimDir(ctx, pod); err != nil {
			return nil, err
		}
	}
	u := &usage{began: time.Now(), lives: map[gauge][]*life{}}
	ctx, u.cancel = context.WithCancel(ctx)
	periodically := func(sample func()) {
		u.running.Go(func() {
			for sample(); rest(ctx, sampleInterval); {
				sample()
			}
		})
	}
	processes := []process{operatorProcess}
	for _, pod := range s.dataPods {
		processes = append(processes, brokerProcess(pod))
	}
	for _, pod := range s.voterPods {
		processes = append(processes, voterProcess(pod))
	}
	for _, p := range processes {
		for _, g := range p.gauges() {
			u.lives[g] = nil // so that a process that never responds is reported
		}
	}
	u.lives[controllerConnections] = nil
	for _, p := range processes {
		periodically(func() { s.sampleProcess(ctx, u, p) })
	}
	periodically(func() { u.add(0, volumeUse(volumes, slices.Concat(s.audit.topics, createdTopics))) })
	periodically(func() { u.add(0, s.bucketUse()) })
	periodically(func() {
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		u.add(0, map[gauge]float64{testHeap: float64(memory.HeapAlloc), testGoroutines: float64(runtime.NumGoroutine())})
	})
	return u, nil
}

func (u *usage) stop() {
	u.cancel()
	u.running.Wait()
}

// add notes the samples of a process, or with the pid 0 those that belong to none.
func (u *usage) add(pid int, values map[gauge]float64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.addAt(time.Since(u.began), pid, values) // read under the mutex, so that a shared series stays in order
}

// addAt requires the mutex. Of the lives that have ended, it keeps the longest and those that can be judged.
func (u *usage) addAt(at time.Duration, pid int, values map[gauge]float64) {
	for g, value := range values {
		lives := u.lives[g]
		if len(lives) == 0 || lives[len(lives)-1].pid != pid && g != controllerConnections {
			lives = append(worthJudging(lives), &life{pid: pid})
			u.lives[g] = lives
		}
		lives[len(lives)-1].Add(oracle.GrowthSample{At: at, Value: value / g.unit})
	}
}

// worthJudging returns the lives that are long enough, or else the longest.
func worthJudging(lives []*life) []*life {
	if len(lives) == 0 {
		return nil
	}
	longest := slices.MaxFunc(lives, func(a, b *life) int { return int(a.span() - b.span()) })
	return slices.DeleteFunc(slices.Clone(lives), func(l *life) bool { return l != longest && l.span() < oracle.MinSpan })
}

// sampleProcess reads a process's own metrics, unless a fault prevents that.
func (s *soak) sampleProcess(ctx context.Context, u *usage, p process) {
	pids, err := localkube.Signal(s.Dir, p.name, 0)
	if err != nil || len(pids) == 0 {
		return
	}
	var text string
	if p.name != operator {
		text, _ = s.Metrics(ctx, p.name)
	} else if address, listens := operatorMetrics(pids[0]); listens {
		text, _ = nodes.Scrape(ctx, address)
	}
	u.add(pids[0], p.read(text))
}

// operatorMetrics returns the address that the local cluster has given the operator for its metrics.
func operatorMetrics(pid int) (address string, listens bool) {
	arguments, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	for argument := range strings.SplitSeq(string(arguments), "\x00") {
		if value, ok := strings.CutPrefix(argument, "--metrics-bind-address="); ok {
			address = value // the last one counts
		}
	}
	return address, strings.HasPrefix(address, "127.")
}

// report prints the figures. It returns an error if a resource grows, and else ErrNotRun if one could not be judged.
func (u *usage) report() error {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\n  RESOURCE\tOF\tOVER\tMEDIAN OF QUARTER 2\t3\t4\tALLOWED RISE\tDETECTS PER HOUR\tVERDICT")
	var growing []error
	undecided := 0
	for _, g := range slices.SortedFunc(maps.Keys(u.lives), func(a, b gauge) int { return strings.Compare(a.name+a.owner, b.name+b.owner) }) {
		lives, judged := worthJudging(u.lives[g]), false
		if len(lives) == 0 {
			lives = []*life{{}}
		}
		for _, l := range lives {
			r := oracle.JudgeGrowth(l.Samples, g.allowance)
			fmt.Fprintf(table, "  %s\t%s\t%v\t%.1f\t%.1f\t%.1f\t%.1f\t%.0f\t%s\n",
				g.name, g.owner, r.Span.Round(time.Second), r.Medians[0], r.Medians[1], r.Medians[2], r.Allowed, r.DetectsPerHour, r.Verdict)
			if r.Verdict == oracle.Grows {
				growing = append(growing, fmt.Errorf("%s: no levelling off: %s went from %.0f to %.0f", g.owner, g.name, r.Medians[0], r.Medians[2]))
			}
			judged = judged || r.Verdict != oracle.TooShort
		}
		if !judged {
			undecided++
		}
	}
	if err := errors.Join(table.Flush(), errors.Join(growing...)); err != nil || undecided == 0 {
		return err
	}
	return fmt.Errorf("%w: whether resources level off: %d of %d series are shorter than %v; use DURATION=30m or more",
		devcluster.ErrNotRun, undecided, len(u.lives), oracle.MinSpan)
}
