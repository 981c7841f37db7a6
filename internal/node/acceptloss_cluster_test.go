package node

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/kafka/logposition"
)

const offsetsTopic = "__consumer_offsets"

// corruptEverywhere flips a bit in the same batch of every replica, and returns its offsets as an administrator sees them.
func (r *faultRig) corruptEverywhere(s *subject, index int) string {
	target := r.batches(0, s)[index].header
	for _, id := range threeBrokers {
		for _, b := range r.batches(id, s) {
			if b.header.BaseOffset != target.BaseOffset {
				continue
			}
			file, err := r.disks[id].OpenFile(b.path, os.O_RDWR, 0)
			r.must(err)
			_, err = file.WriteAt([]byte{b.raw[70] ^ 1}, int64(b.position+70))
			r.must(errors.Join(err, file.Close()))
		}
	}
	for offset := target.BaseOffset; offset < target.NextOffset(); offset++ {
		delete(s.records, int64(offset))
	}
	return fmt.Sprintf("%d to %d", target.BaseOffset, target.LastOffset())
}

func (r *faultRig) acceptLoss(s *subject, offsets string) error {
	response, err := logposition.AcceptLossRequest(s.topic, s.index, offsets).RequestWith(r.t.Context(), r.requester)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}

func (r *faultRig) commit(partition int32) error {
	var offsets kadm.Offsets
	offsets.AddOffset(plainTopic, partition, 7, -1)
	return kadm.NewClient(r.requester).CommitAllOffsets(r.t.Context(), "readers", offsets)
}

func TestAcceptedLossRestoresEveryKindOfTopic(t *testing.T) {
	t.Parallel()
	r := newFaultRig(t, false, 2, []string{plainTopic, compactedTopic, transactionalTopic, tieredTopic})
	for partition := range int32(2) {
		r.eventually("the group commits", func() error { return r.commit(partition) })
	}
	offsets := &subject{topic: offsetsTopic}
	r.await([]*subject{offsets}, "has the commits", func(s *subject) error {
		topic, _ := r.metadata.Image().Topic(offsetsTopic)
		for s.index = 0; int(s.index) < topic.NumPartitions(); s.index++ {
			if stored, _ := r.stored(0, s); len(stored) >= 2 {
				s.end = int64(len(stored))
				return r.equalReplicas(s)
			}
		}
		return errors.New("no partition has them")
	})
	r.stopBrokers(false)
	lost := map[*subject]string{offsets: r.corruptEverywhere(offsets, 0)}
	for _, s := range r.subjects {
		index := len(r.batches(0, s)) - 2 // in the active segment
		switch {
		case s.index == 0 && s.topic != tieredTopic: // whose bucket has the sealed segments
			index = 6
		case s.topic == transactionalTopic: // the first committed batch of that segment
			index -= 4
		}
		lost[s] = r.corruptEverywhere(s, index)
	}
	r.startBrokers()

	for s, confirmed := range lost {
		if err := r.acceptLoss(s, "0 to 1000"); err == nil {
			t.Errorf("%v has accepted the loss of intact offsets", s)
		}
		r.await([]*subject{s}, "accepts the loss of "+confirmed, func(s *subject) error { return r.acceptLoss(s, confirmed) })
	}
	r.await([]*subject{offsets}, "has equal replicas", r.equalReplicas)
	r.eventually("the coordinator has the intact commit", func() error {
		fetched, err := kadm.NewClient(r.requester).FetchOffsets(t.Context(), "readers")
		if o, _ := fetched.Lookup(plainTopic, 1); err == nil && o.At != 7 {
			return fmt.Errorf("got %v", fetched)
		}
		return err
	})
	r.eventually("the group commits again", func() error { return r.commit(0) })
	r.verify()
	r.writeWave()
	r.readAll("after a write")
}
