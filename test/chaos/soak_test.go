package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
			u, g := &usage{lives: map[gauge][]*life{}}, brokerProcess("node").goroutines
			for at := time.Duration(0); at < 30*time.Minute; at += sampleInterval {
				u.addAt(at, int(at/c.restartEvery), map[gauge]float64{g: 100 + c.perMinute*(at%c.restartEvery).Minutes()})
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

// The voter is elected in the middle of its life, and its connections then rise from 3 to 38.
func TestAnElectionIsNoLeakAndHidesNone(t *testing.T) {
	for _, c := range []struct {
		grows                          string
		goroutines, files, connections float64 // leaked per minute
	}{
		{},
		{grows: "goroutines", goroutines: 2},
		{grows: "open files", files: 2},
		{grows: "connections", connections: 7},
	} {
		t.Run(cmp.Or(c.grows, "nothing"), func(t *testing.T) {
			u := &usage{lives: map[gauge][]*life{}}
			for at := time.Duration(0); at < 16*time.Minute; at += sampleInterval {
				m, active := at.Minutes(), 1
				connections := 3 + min(max(9*(m-8), 0), 35) + c.connections*m
				if m < 8 {
					active = 0
					u.addAt(at, 2, map[gauge]float64{controllerConnections: 38})
				}
				u.addAt(at, 1, voterProcess("voter").read(fmt.Sprintf(
					"# HELP go_goroutines 1\ngo_goroutines %v\nprocess_open_fds %v\nprocess_resident_memory_bytes 2.7e+07\n"+
						"highwater_connections{listener=\"A\"} 1\nhighwater_connections{listener=\"B\"} %v\nhighwater_controller_active %d\n",
					26+2*connections+c.goroutines*m, 16+connections+c.files*m, connections-1, active)))
			}
			err := u.report()
			for _, name := range []string{"goroutines", "open files", "connections"} {
				if got := strings.Contains(fmt.Sprint(err), "voter: no levelling off: "+name); got != (name == c.grows) {
					t.Errorf("%s: got %v", name, err)
				}
			}
			if c.grows == "" && err != nil {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestVolumesAreMeasuredByWhatReassignmentsDoNotChange(t *testing.T) {
	volumes := map[string]string{"a": t.TempDir(), "b": t.TempDir()}
	write := func(pod, name string, size int) {
		path := filepath.Join(volumes[pod], name)
		content := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // a file system may compress zeros
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, content, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	write("a", "filler", 4<<20)
	write("a", "data/my-topic-0/0.log", 1<<20)
	write("b", "data/my-topic-1/0.log", 2<<20)
	write("a", "metadata/__cluster_metadata-0/0.log", 3<<20)
	write("a", "metadata/__cluster_metadata-0/1-1.checkpoint", 100)
	write("b", "metadata/__cluster_metadata-0/2-1.checkpoint", 200)
	use := volumeUse(volumes, []string{"my-topic"})
	for g, want := range map[gauge]float64{logDisk: 3 << 20, {"topic my-topic", replicaDisk}: 2 << 20, {"a", metadataDisk}: 3 << 20, metadataSnapshot: 200} {
		if got := use[g]; got < want || got > 1.1*want { // directories take blocks too
			t.Errorf("%s of %s: got %v, want %v", g.name, g.owner, got, want)
		}
	}
}

func TestAProcessThatNeverRespondsIsNotLevel(t *testing.T) {
	u := &usage{lives: map[gauge][]*life{operatorProcess.rss: nil}}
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
