package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/loopvolume"
)

// clock sets the calendar of one process, or of all but one, ahead or back. Less than an hour: a node refuses records
// whose time is further ahead of its own calendar than that (message.timestamp.after.max.ms).
func (p *player) clock() error {
	ahead := time.Duration(p.random.Int64N(int64(100*time.Minute))) - 50*time.Minute
	if p.maxAhead > 0 {
		ahead = min(ahead, p.maxAhead)
	}
	names := []string{p.node(), p.voter()}[p.random.IntN(2):][:1]
	if p.random.IntN(3) == 0 {
		names = append(p.dataPods[1:len(p.dataPods):len(p.dataPods)], p.voterPods[1:]...)
	}
	p.note("%d nodes by %v", len(names), ahead.Round(time.Second))
	p.clients.record.skew(p.step.hold)
	defer p.clients.record.skew(0)
	var err error
	for _, name := range names {
		err = errors.Join(err, localkube.SetClock(p.Dir, name, ahead))
	}
	if err == nil {
		err = p.hold()
	}
	for _, name := range names {
		err = errors.Join(err, localkube.SetClock(p.Dir, name, 0))
	}
	return err
}

// disks are the volumes of the data nodes.
type disks struct {
	small  *loopvolume.Node // the one that can be filled
	cannot error            // why there is none
	claims map[string]string
	copies string           // directory of earlier states, by pod
	epochs map[string]int64 // under which the nodes were registered then
}

const smallVolumeBytes = 256 << 20

// openDisks moves the last data node onto a volume that can be filled, where that can be made.
func (c *chaos) openDisks(ctx context.Context) error {
	c.disks = &disks{claims: map[string]string{}, epochs: map[string]int64{}, copies: filepath.Join(filepath.Dir(c.Dir), "copies")}
	for _, pod := range c.dataPods {
		var err error
		if c.disks.claims[pod], err = c.ClaimDir(ctx, pod); err != nil {
			return err
		}
	}
	if c.unsafe { // nothing is filled, and every disk is to be set back
		return nil
	}
	if c.disks.cannot = loopvolume.Usable(ctx); c.disks.cannot != nil {
		return nil
	}
	dir := filepath.Join(filepath.Dir(c.Dir), "volume")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	last := c.dataPods[len(c.dataPods)-1]
	node, err := loopvolume.Of(ctx, c.Cluster, last, dir)
	if err != nil {
		return err
	}
	c.disks.small = node
	c.Say("%s is moved onto a volume of %d MiB", last, smallVolumeBytes>>20)
	if err := node.MoveIn(ctx, smallVolumeBytes); err != nil {
		return err
	}
	return c.WaitHealthy(ctx, 120*time.Second)
}

// closeDisks gives the last data node's files back to its directory.
func (c *chaos) closeDisks(ctx context.Context) error {
	if c.disks == nil || c.disks.small == nil {
		return nil
	}
	_, err := c.disks.small.MoveOut(ctx)
	return err
}

func (c *chaos) canFill() error {
	if c.disks == nil {
		return nil // it is not known yet
	}
	return c.disks.cannot
}

// diskFull fills the volume to the last byte until the node says that it serves no more, and for a while.
func (p *player) diskFull() error {
	node := p.disks.small
	defer p.justify(node.Pod, hwv1alpha1.ReasonLogDirOffline)()
	file, err := node.Fill(0)
	if err == nil {
		err = p.Eventually(p.ctx, 60*time.Second, func(ctx context.Context) error {
			offline, err := p.Metric(ctx, node.Pod, "highwater_log_dir_offline")
			if err == nil && offline != 1 {
				err = fmt.Errorf("%s does not say that its directory is offline", node.Pod)
			}
			return err
		})
	}
	if err == nil {
		p.note("%s is offline", node.Pod)
		err = p.hold()
	}
	return errors.Join(err, os.Remove(file))
}

// victim draws a data node whose directory can be taken away: not the one on the small volume.
func (p *player) victim() string {
	pods := p.dataPods
	if p.disks.small != nil {
		pods = pods[:len(pods)-1]
	}
	return p.toKill(pods)
}

// keep copies what a node's disk holds now, while its process stands still for a moment.
func (c *chaos) keep(ctx context.Context, pod string) error {
	to := filepath.Join(c.disks.copies, pod)
	if err := errors.Join(os.RemoveAll(to), os.MkdirAll(to, 0o755)); err != nil {
		return err
	}
	epoch, err := c.audit.brokerEpoch(pod)
	if err != nil {
		return err
	}
	c.disks.epochs[pod] = epoch
	if err = c.Freeze(ctx, pod); err == nil {
		_, err = loopvolume.Run(ctx, "cp", "-a", c.disks.claims[pod]+"/.", to)
	}
	_, resumeErr := resume(c.Dir, pod)
	return errors.Join(err, resumeErr)
}

// keepAll copies all disks that may be set back later.
func (c *chaos) keepAll(ctx context.Context) error {
	for _, pod := range c.dataPods {
		if c.disks.small != nil && pod == c.disks.small.Pod {
			continue
		}
		if err := c.keep(ctx, pod); err != nil {
			return fmt.Errorf("copy the disk of %s: %w", pod, err)
		}
	}
	return nil
}

// replace puts a copy of the directory from in place of a node's volume, or empties the volume if from is "", and kills
// the node.
func (p *player) replace(pod, from string) error {
	if err := p.remember(pod); err != nil {
		return err
	}
	staged, err := stage(p.ctx, from, p.disks.claims[pod])
	if err != nil {
		return err
	}
	if err = p.Freeze(p.ctx, pod); err == nil {
		err = swapIn(staged, p.disks.claims[pod])
	}
	return errors.Join(err, p.strike(pod))
}

// restore gives a node that restarts repeatedly on a wiped volume its old volume back.
func (p *player) restore(pod string) error {
	staged, err := stage(p.ctx, filepath.Join(p.disks.copies, pod), p.disks.claims[pod])
	if err != nil {
		return err
	}
	// A process that is starting now must not see both volumes. Usually none is running.
	_, _ = pause(p.Dir, pod)
	err = swapIn(staged, p.disks.claims[pod])
	_, _ = kill(p.Dir, pod)
	return err
}

// strike kills the node whose disk was changed, and in the same moment perhaps all other data nodes: then everybody has
// to tell whose log is whole, and nobody was there all the time.
func (p *player) strike(pod string) error {
	_, err := kill(p.Dir, pod)
	if !p.harsh {
		return err
	}
	p.note("with all others killed in the same moment")
	for _, other := range p.dataPods {
		if other != pod {
			_, killErr := kill(p.Dir, other)
			err = errors.Join(err, killErr)
		}
	}
	return err
}

// again has a node register anew, when it has not since its disk was copied: an old disk is told by the epoch that stands
// on it. One of the same epoch is not, and does no harm as long as others were there all the time.
func (p *player) again(pod string) error {
	if err := p.remember(pod); err != nil || p.before > p.disks.epochs[pod] {
		return err
	}
	if err := p.signal(pod, kill); err != nil {
		return err
	}
	if err := p.back(pod); err != nil {
		return err
	}
	return p.steady(p.ctx, "with "+pod+" back")
}

// oldDisk gives a node back what its disk held some time ago: its log is shorter than what it has acknowledged since.
func (p *player) oldDisk() error { return p.setBack(p.victim()) }

// onlyCopies sets back the disk of every node in turn, where each holds the only copy of its partitions. Drawn nodes
// might all miss the small topic.
func (p *player) onlyCopies() error {
	for _, pod := range p.dataPods {
		if err := p.setBack(pod); err != nil {
			return err
		}
	}
	return nil
}

func (p *player) setBack(pod string) error {
	p.note("%s", pod)
	if p.harsh {
		if err := p.again(pod); err != nil {
			return err
		}
	}
	if err := p.replace(pod, filepath.Join(p.disks.copies, pod)); err != nil {
		return err
	}
	return p.backAndKept(pod)
}

// remember notes under which epoch a node is registered, before its disk is touched.
func (p *player) remember(pod string) (err error) {
	p.before, err = p.audit.brokerEpoch(pod)
	return err
}

// back waits until the node has registered anew.
func (p *player) back(pod string) error {
	return p.Eventually(p.ctx, 90*time.Second, func(context.Context) error {
		now, err := p.audit.brokerEpoch(pod)
		if err == nil && now <= p.before {
			err = fmt.Errorf("%s has not registered anew since its disk was changed", pod)
		}
		return err
	})
}

// backAndKept waits until the node has registered anew and everything is in sync, and copies the disk as it is then.
func (p *player) backAndKept(pod string) error {
	if err := p.back(pod); err != nil {
		return err
	}
	if err := p.whole(p.ctx, "with "+pod+" back"); err != nil {
		return err
	}
	return p.keep(p.ctx, pod)
}

// wipedDisk takes everything from a node's disk. It must not come up on that, whatever it is asked; then it gets back
// what the disk held some time ago.
func (p *player) wipedDisk() error {
	pod, began := p.victim(), time.Now().Truncate(time.Second)
	p.note("%s", pod)
	defer p.justify(oracle.AnyPod, hwv1alpha1.ReasonVolumeLost)()
	if err := p.replace(pod, ""); err != nil {
		return err
	}
	err := p.Eventually(p.ctx, 60*time.Second, func(ctx context.Context) error {
		got, err := p.Pod(ctx, pod)
		if err != nil {
			return err
		}
		for _, s := range got.Status.ContainerStatuses {
			for _, ended := range []*corev1.ContainerStateTerminated{s.State.Terminated, s.LastTerminationState.Terminated} {
				// The status can still show the result of an earlier wipe.
				if ended != nil && !ended.FinishedAt.Time.Before(began) && strings.HasPrefix(ended.Message, "VolumeLost") {
					return nil
				}
			}
		}
		return fmt.Errorf("%s does not stop with VolumeLost", pod)
	})
	if err != nil {
		return err
	}
	if err := p.hold(); err != nil {
		return err
	}
	if err := p.Eventually(p.ctx, 30*time.Second, func(context.Context) error { return p.audit.isOut(pod) }); err != nil {
		return err
	}
	if err := p.holdsNothing(pod); err != nil {
		return err
	}
	p.note("%s stops with VolumeLost; it gets its old disk back", pod)
	if err := p.restore(pod); err != nil {
		return err
	}
	return p.backAndKept(pod)
}

// holdsNothing checks that nobody has begun to write on a wiped disk, but for empty directories.
func (p *player) holdsNothing(pod string) error {
	return filepath.WalkDir(p.disks.claims[pod], func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			if info, infoErr := entry.Info(); infoErr == nil && info.Size() > 0 {
				return fmt.Errorf("on its wiped disk %s has written %s", pod, path)
			}
		}
		return err
	})
}

// emptiedLogs takes the directories of all partitions from a node's disk; its metadata and its identity stay.
func (p *player) emptiedLogs() error { return p.damageLogs(os.RemoveAll) }

// lostSegments removes or truncates one segment in each of a node's logs.
func (p *player) lostSegments() error {
	return p.damageLogs(func(dir string) error {
		segments, err := filepath.Glob(filepath.Join(dir, "*.log"))
		if len(segments) == 0 {
			return err
		}
		segment := segments[p.random.IntN(len(segments))]
		info, err := os.Stat(segment)
		if err != nil {
			return err
		}
		if p.random.IntN(2) == 0 {
			return os.Truncate(segment, info.Size()/2)
		}
		return os.Remove(segment)
	})
}

// damageLogs applies damage to the directory of each partition on a node, and kills that.
func (p *player) damageLogs(damage func(dir string) error) error {
	pod := p.victim()
	if err := p.remember(pod); err != nil {
		return err
	}
	if err := p.Freeze(p.ctx, pod); err != nil {
		return err
	}
	taken := 0
	err := filepath.WalkDir(p.disks.claims[pod], func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if _, missing := os.Stat(filepath.Join(path, "partition.metadata")); missing != nil || strings.HasPrefix(entry.Name(), ident.MetadataTopic) {
			return nil
		}
		taken++
		if err := damage(path); err != nil {
			return err
		}
		return filepath.SkipDir
	})
	if err := errors.Join(err, p.strike(pod)); err != nil {
		return err
	}
	p.note("%d logs of %s", taken, pod)
	if taken == 0 {
		return fmt.Errorf("%w: %s holds no partition", errSkipped, pod)
	}
	return p.backAndKept(pod)
}
