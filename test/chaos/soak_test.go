package main

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/test/devcluster"
)

func TestUsageIsJudgedByTheLivesOfProcesses(t *testing.T) {
	for _, c := range []struct {
		name          string
		restartEvery  time.Duration
		perMinute     float64
		fails, notRun bool
	}{
		{name: "level", restartEvery: 12 * time.Minute},
		{name: "a leak that restarts reset", restartEvery: 12 * time.Minute, perMinute: 10, fails: true},
		{name: "a leak that restarts hide", restartEvery: time.Minute, perMinute: 10, fails: true, notRun: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			u, g := &usage{lives: map[gauge][]*life{}}, gauge{"node", goroutines}
			for at := time.Duration(0); at < 30*time.Minute; at += sampleInterval {
				u.addAt(at, g, int(at/c.restartEvery), 100+c.perMinute*(at%c.restartEvery).Minutes())
			}
			if err := u.report(); (err != nil) != c.fails || errors.Is(err, devcluster.ErrNotRun) != c.notRun {
				t.Errorf("got %v", err)
			}
			if n := len(u.lives[g]); n > 3 {
				t.Errorf("%d lives are kept", n)
			}
		})
	}
}

func TestAProcessThatNeverRespondsIsNotLevel(t *testing.T) {
	u := &usage{lives: map[gauge][]*life{{"node", rss}: nil}}
	if err := u.report(); !errors.Is(err, devcluster.ErrNotRun) {
		t.Errorf("got %v", err)
	}
}

func TestFaultsKillOnlyMortalPods(t *testing.T) {
	c := &chaos{dataPods: []string{"a", "b", "c"}, voterPods: []string{"x", "y"}, mortal: []string{"b", "y"}, disks: &disks{}}
	p := &player{chaos: c, random: rand.New(rand.NewPCG(1, 0))}
	for range 20 {
		if got := []string{p.victim(), p.toKill(p.voterPods)}; !slices.Equal(got, c.mortal) {
			t.Fatalf("drew %v", got)
		}
	}
}

func TestLiveKeysAreBoundedAndPassingKeysNeverReturn(t *testing.T) {
	k, live, gone := &keys{random: rand.New(rand.NewPCG(1, 0))}, map[uint64]bool{}, map[uint64]bool{}
	for range 10_000 {
		key, tombstone := k.next()
		if gone[key] {
			t.Fatalf("key %d is used after its deletion", key)
		}
		if live[key] = true; tombstone {
			delete(live, key)
			gone[key] = key > lastingKeys+hotKeys
		}
	}
	if len(live) > lastingKeys+hotKeys+passingKeys || !live[lastingKeys] || len(gone) < 2000 {
		t.Errorf("%d keys are live and %d deleted", len(live), len(gone))
	}
}
