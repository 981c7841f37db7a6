package simulator

import (
	"time"

	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// txnActions is what happens to the applications and their coordinators, by weight.
var txnActions = []choice[func(s *txnSim, d Dice, p *txnProcess)]{
	{8, "", func(_ *txnSim, _ Dice, p *txnProcess) { p.exit("it crashed") }},
	{10, "", func(_ *txnSim, d Dice, p *txnProcess) { p.pause(d.Between(0, 2*p.timeout)) }},
	{10, "", func(s *txnSim, _ Dice, p *txnProcess) { s.replaceProcess(p) }},
	{4, "", func(s *txnSim, d Dice, _ *txnProcess) { s.changeLevel(d) }},
	{10, "", func(s *txnSim, d Dice, _ *txnProcess) { s.moveLeader(d, s.parts[d.IntN(len(s.parts))]) }},
	{2, "", func(s *txnSim, d Dice, p *txnProcess) { s.fillMemory(d, p.app.log, 500*time.Millisecond) }},
	{4, traitClocks, func(s *txnSim, d Dice, p *txnProcess) {
		if n := s.leaderOf([]*isrPartition{p.app.log, s.offsets}[d.IntN(2)]); n != nil && s.mayFail() {
			s.q.disturbClock(d, n.meta)
		}
	}},
	{8, "", func(s *txnSim, d Dice, _ *txnProcess) {
		c := s.consumers[d.IntN(len(s.consumers))]
		s.w.Trace("consumer %d starts over", c.id)
		c.offset = c.p.check.logStart
		c.fetch()
	}},
}

// act plays a planned proposal: a request to the controller, or one of txnActions.
func (s *txnSim) act(e plannedEvent) {
	d := e.dice
	if d.Chance(200) {
		s.request(e)
		return
	}
	if app := s.apps[d.IntN(len(s.apps))]; len(app.processes) > 0 {
		choose(d, txnActions, s.plan.traits)(s, d, app.processes[d.IntN(len(app.processes))])
	}
}

// replaceProcess makes a process a zombie: it continues while its successor starts.
func (s *txnSim) replaceProcess(p *txnProcess) {
	if p.app.current == p {
		p.app.current = nil
		s.startProcess(p.app)
	}
}

func (s *txnSim) changeLevel(d Dice) {
	level := (levelOf(s.image) + txn.Version(1+d.IntN(2))) % 3
	s.w.Trace("transaction.version is to become %d", int(level))
	s.setFeature(d, metadata.FeatureTransaction, int16(level))
	s.w.After(300*time.Millisecond, func() {
		if levelOf(s.image) == level {
			s.tally.LevelChanges++
		}
	})
}
