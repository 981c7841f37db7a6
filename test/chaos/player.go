package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/chaos/oracle"
	"github.com/highwater-io/highwater/test/devcluster"
)

// player plays one step. Its choices come from the step's seed alone, but where they ask who leads.
type player struct {
	*chaos
	ctx    context.Context
	step   step
	random *rand.Rand
	before int64 // the epoch of the node whose disk is taken away
	harsh  bool  // all other data nodes are killed when a disk is taken away
}

// errSkipped says that a fault could not be put in now: what it is for was not there.
var errSkipped = errors.New("not injected")

// play plays the next steps until the time is up and each kind was there once.
func (c *chaos) play(ctx context.Context, plan *schedule, duration time.Duration) error {
	until := time.Now().Add(duration)
	for n := 1; ; n++ {
		if c.clients.record.violated() {
			return errors.New("stopped at the first violation, before cleanup removes the evidence")
		}
		if time.Now().After(until) && len(c.missing()) == 0 {
			return nil
		}
		if time.Now().After(until.Add(c.overtime())) {
			return nil // the verdict says what is missing
		}
		s := plan.next()
		if err := c.Wait(ctx, s.pause); err != nil {
			return err
		}
		if err := c.round(ctx, n, s); err != nil {
			return fmt.Errorf("step %d, %s: %w", n, s.kind.name, err)
		}
	}
}

// overtime bounds how much longer than asked for it may take until each kind was there.
func (c *chaos) overtime() time.Duration {
	return time.Duration(2*len(c.chosen)) * 20 * time.Second
}

// missing lists the kinds that were not injected yet.
func (c *chaos) missing() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []string
	for _, k := range c.chosen {
		if c.injected[k.name] == 0 {
			out = append(out, k.name)
		}
	}
	return out
}

// round plays one step and what lies over it, and heals.
func (c *chaos) round(ctx context.Context, n int, s step) error {
	if s.exclusive() {
		c.background.pause()
		defer c.background.resume()
		if err := c.steady(ctx, "before "+s.kind.name); err != nil {
			return err
		}
	}
	over, progress := "", ""
	if acked, ago := c.clients.record.progress(); acked > 0 {
		progress = fmt.Sprintf("; %d records acknowledged, the last %v ago", acked, ago.Round(time.Millisecond))
	}
	if s.over != nil {
		over = " and " + s.over.kind.name
	}
	c.Say("%3d %s%s for %v%s", n, s.kind.name, over, s.hold.Round(100*time.Millisecond), progress)
	var playing sync.WaitGroup
	var overErr error
	if s.over != nil {
		playing.Go(func() {
			if overErr = c.Wait(ctx, s.over.pause); overErr == nil {
				overErr = c.playOne(ctx, *s.over)
			}
		})
	}
	err := c.playOne(ctx, s)
	playing.Wait()
	if err := errors.Join(err, overErr); err != nil {
		return err
	}
	if s.exclusive() {
		return c.whole(ctx, "after "+s.kind.name)
	}
	return nil
}

func (c *chaos) playOne(ctx context.Context, s step) error {
	p := &player{chaos: c, ctx: ctx, step: s, random: rand.New(rand.NewPCG(s.seed, 0))}
	p.harsh = !c.unsafe && p.random.IntN(2) == 0 && c.mortal == nil
	defer p.justify(oracle.AnyPod, s.kind.reasons()...)()
	err := s.kind.play(p)
	switch {
	case errors.Is(err, errSkipped):
		c.Say("      %s: %v", s.kind.name, err)
		return nil
	case err != nil:
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.injected[s.kind.name]++
	return nil
}

// justify allows reasons in the status until end is called.
func (p *player) justify(pod string, reasons ...string) (end func()) {
	endAt := p.audit.causes.Begin(pod, reasons...)
	return func() { endAt(time.Now()) }
}

func (p *player) hold() error { return p.Wait(p.ctx, p.step.hold) }

func (p *player) note(format string, args ...any) {
	p.Say("      %s: %s", p.step.kind.name, fmt.Sprintf(format, args...))
}

func (p *player) node() string  { return p.dataPods[p.random.IntN(len(p.dataPods))] }
func (p *player) voter() string { return p.voterPods[p.random.IntN(len(p.voterPods))] }

// toKill draws one of the pods whose process may be ended.
func (p *player) toKill(pods []string) string {
	if p.mortal != nil {
		pods = slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return !slices.Contains(p.mortal, pod) })
	}
	return pods[p.random.IntN(len(pods))]
}

// two draws two different nodes.
func (p *player) two() (a, b string) {
	i := p.random.IntN(len(p.dataPods))
	j := (i + 1 + p.random.IntN(len(p.dataPods)-1)) % len(p.dataPods)
	return p.dataPods[i], p.dataPods[j]
}

// leader is the node that leads a drawn partition, as far as the clients know.
func (p *player) leader() (string, error) {
	who, known := p.clients.seen.leader(topicPartition{ordersTopic, p.random.Int32N(ordersPartitions)})
	if !known {
		return "", fmt.Errorf("%w: nobody leads", errSkipped)
	}
	return devcluster.SamplePod(who.node), nil
}

// signal sends a signal to the processes of a pod or the operator, which must run.
func (p *player) signal(name string, to func(dir, name string) ([]int, error)) error {
	var last error
	for range 30 {
		pids, err := to(p.Dir, name)
		if err == nil && len(pids) > 0 {
			return nil
		}
		last = err
		if err := p.Wait(p.ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: %w", errSkipped, last)
}

func kill(dir, name string) ([]int, error)   { return localkube.Signal(dir, name, localkube.Kill) }
func pause(dir, name string) ([]int, error)  { return localkube.Signal(dir, name, localkube.Pause) }
func resume(dir, name string) ([]int, error) { return localkube.Signal(dir, name, localkube.Resume) }

// fault asks for a rule of the links, or their reset.
func (p *player) fault(action, from, to, listener string, oneWay bool, delay time.Duration) error {
	return p.remote.Fault(context.WithoutCancel(p.ctx), localkube.FaultRequest{
		Action: action, From: participant(from), To: participant(to), Listener: listener, OneWay: oneWay, Delay: delay,
	})
}

// participant is the name of a pod in rules; others are called as they are.
func participant(name string) string {
	if name == "*" || name == operator {
		return name
	}
	return devcluster.Namespace + "/" + name
}

// cut cuts links for as long as the step lasts.
func (p *player) cut(from, to, listener string, oneWay bool) error {
	err := p.fault("cut", from, to, listener, oneWay, 0)
	if err == nil {
		err = p.hold()
	}
	return errors.Join(err, p.fault("heal", from, to, listener, oneWay, 0))
}
