package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/test/devcluster"
)

// operator is its name among the local cluster's processes.
const operator = "operator"

func (p *player) killOne(name string) error {
	p.note("%s", name)
	return p.signal(name, kill)
}

func (p *player) killNode() error { return p.killOne(p.toKill(p.dataPods)) }

func (p *player) killVoter() error {
	name := p.toKill(p.voterPods)
	p.hitsQuorum(name, 0)
	return p.killOne(name)
}

// Until when a hit is felt by those who follow the metadata: the operator comes back with another lease, and a quorum
// with another leader, whom they have to find.
const operatorBack, quorumBack = 30 * time.Second, 10 * time.Second

// hitsQuorum notes that a voter is away for so long, if those who follow the metadata ask it.
func (p *player) hitsQuorum(voter string, away time.Duration) {
	if id, known := p.audit.quorumLeader(); !known || devcluster.SamplePod(int32(id)) == voter {
		p.audit.disturbed(away + quorumBack)
	}
}

func (p *player) killOperator() error {
	p.audit.disturbed(operatorBack)
	return p.killOne(operator)
}

func (p *player) killLeader() error {
	name, err := p.leader()
	if err != nil {
		return err
	}
	return p.killOne(name)
}

func (p *player) killController() error {
	id, known := p.audit.quorumLeader()
	if !known {
		return fmt.Errorf("%w: the quorum has no leader", errSkipped)
	}
	name := devcluster.SamplePod(int32(id))
	p.hitsQuorum(name, 0)
	return p.killOne(name)
}

// killAll kills all data nodes at once: any process crashes are within the promise.
func (p *player) killAll() error {
	var err error
	for _, name := range p.dataPods {
		if one := p.signal(name, kill); !errors.Is(one, errSkipped) {
			err = errors.Join(err, one)
		}
	}
	return err
}

// sessionTimeout is that of the nodes; a paused one that wakes later must find that it leads nothing.
const sessionTimeout = 3 * time.Second

func (p *player) pauseOne(name string) error {
	if err := p.signal(name, pause); err != nil {
		return err
	}
	long := sessionTimeout + p.step.hold
	p.note("%s for %v", name, long.Round(100*time.Millisecond))
	err := p.Wait(p.ctx, long)
	if one := p.signal(name, resume); !errors.Is(one, errSkipped) { // somebody has killed it meanwhile
		err = errors.Join(err, one)
	}
	return err
}

func (p *player) pauseVoter() error {
	name := p.voter()
	p.hitsQuorum(name, sessionTimeout+p.step.hold)
	return p.pauseOne(name)
}

// pauseNode pauses some node, or one that leads.
func (p *player) pauseNode() error {
	name := p.node()
	if p.random.IntN(2) == 0 {
		if leader, err := p.leader(); err == nil {
			name = leader
		}
	}
	return p.pauseOne(name)
}

// cutNode isolates a node from all others and the operator; clients still reach it.
func (p *player) cutNode() error {
	name := p.node()
	p.note("%s", name)
	return p.cut(name, "*", "*", false)
}

func (p *player) cutVoter() error {
	name := p.voter()
	p.note("%s", name)
	p.hitsQuorum(name, p.step.hold)
	return p.cut(name, "*", "*", false)
}

// cutOneWay has a node hear nothing, or say nothing.
func (p *player) cutOneWay() error {
	name, hears := p.node(), p.random.IntN(2) == 0
	if hears {
		p.note("%s hears and says nothing", name)
		return p.cut(name, "*", "*", true)
	}
	p.note("%s says and hears nothing", name)
	return p.cut("*", name, "*", true)
}

// cutPartly cuts two nodes from each other that everybody else reaches, or one from the voters only.
func (p *player) cutPartly() error {
	a, b := p.two()
	if p.random.IntN(2) == 0 {
		p.note("%s and %s", a, b)
		return p.cut(a, b, "*", false)
	}
	p.note("%s and the voters", a)
	return p.cut(a, "*", "CONTROLLER", false)
}

// slowLink delays what a node says.
func (p *player) slowLink() error {
	name, delay := p.node(), 100*time.Millisecond+time.Duration(p.random.Int64N(int64(time.Second)))
	p.note("%s by %v", name, delay.Round(10*time.Millisecond))
	err := p.fault("delay", name, "*", "*", true, delay)
	if err == nil {
		err = p.hold()
	}
	return errors.Join(err, p.fault("delay", name, "*", "*", true, 0))
}

// resets resets all connections between nodes and those of the clients, again and again.
func (p *player) resets() error {
	times, ended := 0, 0
	for until := time.Now().Add(p.step.hold); time.Now().Before(until); times++ {
		if err := p.fault("reset", "*", "*", "*", false, 0); err != nil {
			return err
		}
		ended += p.clients.reset()
		if err := p.Wait(p.ctx, 50*time.Millisecond+time.Duration(p.random.Int64N(int64(400*time.Millisecond)))); err != nil {
			return err
		}
	}
	p.note("%d times; %d connections of clients", times, ended)
	return nil
}

// halfOpen kills a node that nobody hears of: its connections stand at the other ends until the links are healed.
func (p *player) halfOpen() error {
	name := p.toKill(p.dataPods)
	p.note("%s", name)
	err := p.fault("cut", name, "*", "*", false, 0)
	if err == nil {
		err = p.signal(name, kill)
	}
	if err == nil {
		err = p.hold()
	}
	return errors.Join(err, p.fault("heal", name, "*", "*", false, 0))
}
