package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestRegistrationErrors(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(r *kmsg.BrokerRegistrationRequest)
		want *kerr.Error
	}{
		{"fine", func(*kmsg.BrokerRegistrationRequest) {}, nil},
		{"other cluster", func(r *kmsg.BrokerRegistrationRequest) { r.ClusterID = "other" }, kerr.InconsistentClusterID},
		{"negative id", func(r *kmsg.BrokerRegistrationRequest) { r.BrokerID = -1 }, kerr.InvalidRequest},
		{"no incarnation", func(r *kmsg.BrokerRegistrationRequest) { r.IncarnationID = ident.ZeroUUID }, kerr.InvalidRequest},
		{"from ZooKeeper", func(r *kmsg.BrokerRegistrationRequest) { r.IsMigratingZkBroker = true }, kerr.BrokerIDNotRegistered},
		{"no directory", func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = nil }, kerr.InvalidRegistration},
		{"reserved directory", func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs[0] = ident.UUID{15: 99} }, kerr.InvalidRegistration},
		{"directory twice", func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = append(r.LogDirs, r.LogDirs[0]) }, kerr.InvalidRegistration},
		{"another broker's directory", func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs[0] = dirOf(1) }, kerr.InvalidRegistration},
		{"no metadata.version", func(r *kmsg.BrokerRegistrationRequest) { r.Features = nil }, kerr.InvalidRegistration},
		{"feature twice", func(r *kmsg.BrokerRegistrationRequest) { r.Features = append(r.Features, r.Features[0]) }, kerr.InvalidRegistration},
		{"too old", func(r *kmsg.BrokerRegistrationRequest) { r.Features[0].MaxSupportedVersion = 26 }, kerr.UnsupportedVersion},
		{"too new", func(r *kmsg.BrokerRegistrationRequest) { r.Features[0].MinSupportedVersion = 28 }, kerr.UnsupportedVersion},
		{"needs a feature that is off", func(r *kmsg.BrokerRegistrationRequest) {
			f := kmsg.NewBrokerRegistrationRequestFeature()
			f.Name, f.MinSupportedVersion, f.MaxSupportedVersion = metadata.FeatureTransaction, 1, 1
			r.Features = append(r.Features, f)
		}, kerr.UnsupportedVersion},
		{"large beyond reason", func(r *kmsg.BrokerRegistrationRequest) { r.Listeners[0].Host = string(make([]byte, 20_000)) }, kerr.InvalidRequest},
		{"a string that no record can hold", func(r *kmsg.BrokerRegistrationRequest) { r.Listeners[0].Host = string(make([]byte, 100_000)) }, kerr.InvalidRequest},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := newHarness(t, testConfig())
			h.start(1)
			r := registration(2, 1)
			c.edit(r)
			answer := h.register(r)
			if c.want == nil {
				if answer.ErrorCode != 0 || answer.BrokerEpoch != int64(h.next-1) {
					t.Errorf("got %+v, the registration stands at %d", answer, h.next-1)
				}
				b := h.broker(2)
				if !b.Fenced || b.Epoch != answer.BrokerEpoch || len(b.LogDirs) != 1 || len(b.Endpoints) != 1 || len(b.Features) != 4 {
					t.Errorf("registered %+v", b)
				}
				return
			}
			if answer.ErrorCode != c.want.Code || answer.BrokerEpoch != -1 || len(h.log) != 0 {
				t.Errorf("got %s, epoch %d and %d records, want %s", name(answer.ErrorCode), answer.BrokerEpoch, len(h.log), c.want.Message)
			}
		})
	}
}

// KAFKA-19047, KAFKA-19130.
func TestSecondProcessWithALiveIDIsADuplicateUntilTheSessionEnds(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1)
	epoch := h.broker(1).Epoch
	if code := h.register(registration(1, 2)).ErrorCode; code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("while the first lives: %s", name(code))
	}
	if b := h.broker(1); b.Epoch != epoch || b.Fenced {
		t.Errorf("the first was touched: %+v", b)
	}
	h.run(2999 * time.Millisecond)
	if code := h.register(registration(1, 2)).ErrorCode; code != kerr.DuplicateBrokerRegistration.Code {
		t.Errorf("just before the session ends: %s", name(code))
	}
	h.run(time.Millisecond)
	if answer := h.register(registration(1, 2)); answer.ErrorCode != 0 || answer.BrokerEpoch <= epoch {
		t.Errorf("when it has ended: %+v", answer)
	}
}

func TestCleanlyStoppedBrokerMayReturnAtOnce(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	if answer := h.heartbeat(1, func(r *kmsg.BrokerHeartbeatRequest) { r.WantShutdown = true }); !answer.ShouldShutdown {
		t.Fatalf("it leads nothing and may not stop: %+v", answer)
	}
	if b := h.broker(1); !b.Fenced || !b.InControlledShutdown {
		t.Errorf("the shutdown looks like a crash: %+v", b)
	}
	if answer := h.register(registration(1, 2)); answer.ErrorCode != 0 {
		t.Error(name(answer.ErrorCode))
	}
	if b := h.broker(1); !b.Fenced || b.InControlledShutdown {
		t.Errorf("it begins as %+v", b)
	}
}

// KAFKA-16952.
func TestAmendedRegistrationKeepsEpochAndState(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	epoch := h.broker(1).Epoch
	r := registration(1, 1)
	r.Listeners[0].Port = 1234
	if answer := h.register(r); answer.ErrorCode != 0 || answer.BrokerEpoch != epoch {
		t.Errorf("got %+v, want epoch %d", answer, epoch)
	}
	if b := h.broker(1); b.Fenced || b.Endpoints[0].Port != 1234 {
		t.Errorf("got %+v", b)
	}
	h.want("a", 0, "leader 1 le 0 pe 0 isr [1 2]")
	r.LogDirs[0] = ident.UUID{0: 7}
	h.register(r)
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]") // what it had is not in the new directory
	h.create("b", []int32{1})
	r.LogDirs[0] = dirOf(1)
	h.register(r)
	h.want("b", 0, "leader -1 le 1 pe 1 isr [] elr [1] last [1]")
	r.LogDirs[0] = ident.UUID{0: 7}
	h.register(r)
	h.want("b", 0, "leader 1 le 2 pe 2 isr [1]") // and is there again when the directory is
	h.heartbeat(1, func(r *kmsg.BrokerHeartbeatRequest) { r.WantShutdown = true })
	h.register(r)
	if b := h.broker(1); b.Fenced || !b.InControlledShutdown {
		t.Errorf("shutdown is forgotten: %+v", b)
	}
}

func TestNewIncarnationLeavesItsISRsInTheSameDecision(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	h.create("b", []int32{1})
	// Its session has ended and no Tick has come yet.
	h.now = h.now.Add(3 * time.Second)
	h.c.Contact(h.now, 2, h.broker(2).Epoch)
	h.c.deadline = h.now // the loop was on time
	answer := h.register(registration(1, 2))
	if got, want := kinds(h.log), "PARTITION_CHANGE PARTITION_CHANGE REGISTER_BROKER"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if answer.BrokerEpoch != int64(h.next-1) {
		t.Errorf("broker epoch %d, the registration stands at %d", answer.BrokerEpoch, h.next-1)
	}
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]")
	h.want("b", 0, "leader -1 le 1 pe 1 isr [] last [1]") // it does not say that it lost nothing
}

func TestBrokerThatCameBackWithAnotherDirectoryDoesNotLeadByItsOldMembership(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	id := h.create("a", []int32{1, 2})
	h.create("b", []int32{1})
	h.run(3*time.Second, 2)
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]")
	h.want("b", 0, "leader -1 le 1 pe 1 isr [] elr [1] last [1]")
	r := registration(1, 2)
	r.LogDirs[0] = ident.UUID{0: 7}
	h.register(r)
	h.heartbeat(1, nil)
	h.want("b", 0, "leader -1 le 1 pe 2 isr [] last [1]") // its disk is empty
	// Once caught up on the new disk it is as good as any.
	h.alter(h.proposal(2, id, 0, 2, 1))
	h.want("a", 0, "leader 2 le 1 pe 2 isr [2 1]")
	if dir, _ := h.partition("a", 0).Directory(1); dir != r.LogDirs[0] {
		t.Errorf("its replica is in %s", dir)
	}
	h.run(3*time.Second, 1)
	h.want("a", 0, "leader 1 le 2 pe 3 isr [1]")
}

func TestUnregisteredBrokerLeavesItsISRs(t *testing.T) {
	h := newHarness(t, testConfig())
	h.start(1, 2)
	h.create("a", []int32{1, 2})
	r := kmsg.NewPtrUnregisterBrokerRequest()
	r.BrokerID = 1
	d := h.c.UnregisterBroker(h.now, r)
	if got, want := kinds(h.take(d)), "PARTITION_CHANGE UNREGISTER_BROKER"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	h.want("a", 0, "leader 2 le 1 pe 1 isr [2]")
	again := h.c.UnregisterBroker(h.now, r).Response.(*kmsg.UnregisterBrokerResponse)
	if again.ErrorCode != kerr.BrokerIDNotRegistered.Code || again.ErrorMessage == nil {
		t.Errorf("got %+v", again)
	}
	if answer := h.heartbeat(1, nil); answer.ErrorCode != kerr.BrokerIDNotRegistered.Code {
		t.Errorf("got %+v", answer)
	}
	h.run(10*time.Second, 2) // nothing is left that could expire
}
