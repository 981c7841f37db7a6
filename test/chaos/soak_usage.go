package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/scrape"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/chaos/internal/growth"
	"github.com/highwater-io/highwater/test/devcluster"
)

const sampleInterval = 5 * time.Second

// resource is something whose use must level off.
type resource struct {
	name      string
	unit      float64
	allowance growth.Allowance // in that unit
}

// The allowances for a node cover the replicas that reassignments add to it. The one for metadata covers a segment,
// which takes longer than a usual run to fill.
var (
	rss          = resource{"RSS, MiB", 1 << 20, growth.Allowance{Absolute: 8, Relative: 0.1}}
	heap         = resource{"heap, MiB", 1 << 20, growth.Allowance{Absolute: 8, Relative: 0.1}}
	goroutines   = resource{"goroutines", 1, growth.Allowance{Absolute: 20, Relative: 0.1}}
	openFiles    = resource{"open files", 1, growth.Allowance{Absolute: 30, Relative: 0.2}}
	logDisk      = resource{"logs on disk, KiB", 1 << 10, growth.Allowance{Absolute: 1024, Relative: 0.25}}
	metadataDisk = resource{"metadata on disk, KiB", 1 << 10, growth.Allowance{Absolute: 9 << 10}}
	replicaDisk  = resource{"largest replica, KiB", 1 << 10, growth.Allowance{Absolute: 128, Relative: 0.25}}
)

var processMetrics = map[string]resource{"process_resident_memory_bytes": rss, "go_goroutines": goroutines, "process_open_fds": openFiles}

// gauge is one resource of a process, a volume or a topic.
type gauge struct {
	owner string
	resource
}

// life is the samples of a gauge from one process. Those of volumes and topics have a single life.
type life struct {
	pid int
	growth.Series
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
	processes := append(pods, operator)
	for _, name := range processes {
		for _, r := range processMetrics {
			u.lives[gauge{name, r}] = nil // so that a process that never responds is reported
		}
	}
	for _, name := range processes {
		periodically(func() { s.sampleProcess(ctx, u, name) })
	}
	periodically(func() { u.sampleVolumes(volumes, append(slices.Clone(s.audit.topics), group.OffsetsTopic)) })
	periodically(func() {
		var memory runtime.MemStats
		runtime.ReadMemStats(&memory)
		u.add(gauge{"this test", heap}, 0, float64(memory.HeapAlloc))
		u.add(gauge{"this test", goroutines}, 0, float64(runtime.NumGoroutine()))
	})
	return u, nil
}

func (u *usage) stop() {
	u.cancel()
	u.running.Wait()
}

// add notes a sample. Of the lives that have ended, it keeps the longest and those that can be judged.
func (u *usage) add(g gauge, pid int, value float64) {
	u.addAt(time.Since(u.began), g, pid, value)
}

func (u *usage) addAt(at time.Duration, g gauge, pid int, value float64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	lives := u.lives[g]
	if len(lives) == 0 || lives[len(lives)-1].pid != pid {
		lives = append(worthJudging(lives), &life{pid: pid})
		u.lives[g] = lives
	}
	lives[len(lives)-1].Add(growth.Sample{At: at, Value: value / g.unit})
}

// worthJudging returns the lives that are long enough, or else the longest.
func worthJudging(lives []*life) []*life {
	if len(lives) == 0 {
		return nil
	}
	longest := slices.MaxFunc(lives, func(a, b *life) int { return int(a.span() - b.span()) })
	return slices.DeleteFunc(slices.Clone(lives), func(l *life) bool { return l != longest && l.span() < growth.MinSpan })
}

// sampleProcess reads a process's own metrics, unless a fault prevents that.
func (s *soak) sampleProcess(ctx context.Context, u *usage, name string) {
	pids, err := localkube.Signal(s.Dir, name, 0)
	if err != nil {
		return
	}
	var text string
	if name != operator {
		text, _ = s.Metrics(ctx, name)
	} else if address, listens := operatorMetrics(pids[0]); listens {
		text, _ = scrape.Text(ctx, address)
	}
	for line := range strings.Lines(text) {
		metric, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		if r, wanted := processMetrics[metric]; wanted {
			if value, err := strconv.ParseFloat(number, 64); err == nil {
				u.add(gauge{name, r}, pids[0], value)
			}
		}
	}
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

// sampleVolumes measures each volume, and each topic's largest replica, which does not vary with reassignments.
func (u *usage) sampleVolumes(volumes map[string]string, topics []string) {
	largest := map[string]float64{}
	for pod, volume := range volumes {
		var logs, metadata float64
		for dir, bytes := range diskUse(volume) {
			topic := dir[:max(0, strings.LastIndexByte(dir, '-'))]
			if topic == ident.MetadataTopic {
				metadata += bytes
				continue
			}
			logs, largest[topic] = logs+bytes, max(largest[topic], bytes)
		}
		u.add(gauge{pod, logDisk}, 0, logs)
		u.add(gauge{pod, metadataDisk}, 0, metadata)
	}
	for _, topic := range topics {
		u.add(gauge{"topic " + topic, replicaDisk}, 0, largest[topic])
	}
}

// diskUse returns the allocated bytes below root by the name of the parent directory. It leaves out files that vanish
// during the walk, and the one with which disk-full fills a volume.
func diskUse(root string) map[string]float64 {
	use := map[string]float64{}
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Dir(path) == root && !entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			use[filepath.Base(filepath.Dir(path))] += 512 * float64(info.Sys().(*syscall.Stat_t).Blocks)
		}
		return nil
	})
	return use
}

// report prints the figures. It returns an error if a resource grows, and else ErrNotRun if one could not be judged.
func (u *usage) report() error {
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\n  RESOURCE\tOF\tOVER\tMEDIAN OF QUARTER 2\t3\t4\tALLOWED RISE\tVERDICT")
	var growing []error
	undecided := 0
	for _, g := range slices.SortedFunc(maps.Keys(u.lives), func(a, b gauge) int { return strings.Compare(a.name+a.owner, b.name+b.owner) }) {
		lives, judged := worthJudging(u.lives[g]), false
		if len(lives) == 0 {
			lives = []*life{{}}
		}
		for _, l := range lives {
			r := growth.Judge(l.Samples, g.allowance)
			fmt.Fprintf(table, "  %s\t%s\t%v\t%.0f\t%.0f\t%.0f\t%.0f\t%s\n", g.name, g.owner, r.Span.Round(time.Second), r.Medians[0], r.Medians[1], r.Medians[2], r.Allowed, r.Verdict)
			if r.Verdict == growth.Grows {
				growing = append(growing, fmt.Errorf("%s: no levelling off: %s went from %.0f to %.0f", g.owner, g.name, r.Medians[0], r.Medians[2]))
			}
			judged = judged || r.Verdict != growth.TooShort
		}
		if !judged {
			undecided++
		}
	}
	if err := errors.Join(table.Flush(), errors.Join(growing...)); err != nil || undecided == 0 {
		return err
	}
	return fmt.Errorf("%w: whether resources level off: %d of %d series are shorter than %v; use DURATION=30m or more",
		devcluster.ErrNotRun, undecided, len(u.lives), growth.MinSpan)
}
