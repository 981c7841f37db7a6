package simulator

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/txn"
)

// The functions here do what the handlers in internal/node/kafkaapi do for the partitions of a transaction.

var txnAppend = replication.Produce{Acks: -1, Timeout: 700 * time.Millisecond}

func resultOf(code replication.Code) txnResult {
	return txnResult{code: kerr.TypedErrorForCode(int16(code))}
}

// verify asks the coordinator whether a partition is in a transaction, and calls write if it is.
func (s *txnSim) verify(n *isrNode, r txn.Request, p *isrPartition, reply func(txnResult), write func()) {
	coordinator, life := n.leaderOf(s.app(r.ID).log), n.life
	if coordinator == ident.NoNode {
		reply(txnResult{code: kerr.CoordinatorNotAvailable})
		return
	}
	s.call(txnCall{
		name: "Verify", from: n.id, to: coordinator, timeout: txnMaxDelay,
		serve: func(n *isrNode, reply func(txnResult)) { s.serveVerify(n, r, p, reply) },
		done: func(res txnResult) {
			n.deliver(life, func() {
				if res.code == nil {
					write()
					return
				}
				if !retriable(res.code) {
					s.tally.Unverified++
				}
				reply(res)
			})
		},
	})
}

func (s *txnSim) serveProduce(n *isrNode, p *isrPartition, sender txn.Request, records []byte, reply func(txnResult)) {
	r := n.replica(p)
	h, err := batch.ParseHeader(records)
	if err != nil {
		s.fail("Client: %s sent a malformed batch: %v", sender.ID, err)
	}
	if r == nil || err != nil {
		reply(resultOf(replication.NotLeaderOrFollower))
		return
	}
	v, needed := r.part.BeginVerification(h)
	write := func() {
		if n.replica(p) != r {
			reply(resultOf(replication.NotLeaderOrFollower))
		} else if code, _ := r.part.CheckTransaction(h, v); code == replication.None {
			n.serveProduce(p.index, txnAppend, slices.Clone(records), func(res exec.Produced) { reply(resultOf(res.Code)) })
		} else {
			if code == replication.NotEnoughReplicas {
				s.tally.Reverified++
			}
			reply(resultOf(code))
		}
	}
	if !needed {
		write()
		return
	}
	s.verify(n, sender, p, reply, func() {
		v.Confirmed, v.NewEpoch = true, sender.Version >= txn.TV2
		write()
	})
}

// serveOffsetCommit stores the end of an attempt's input. The offset's metadata is the attempt's number.
func (s *txnSim) serveOffsetCommit(n *isrNode, a *txnAttempt, reply func(txnResult)) {
	producer := a.request.Producer
	req := &kmsg.TxnOffsetCommitRequest{Group: txnGroup, ProducerID: producer.ID, ProducerEpoch: producer.Epoch, Generation: -1}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: txnInput, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{
		Partition: a.process.app.input, Offset: a.to, Metadata: kmsg.StringPtr(strconv.Itoa(a.number)),
	}}}}
	write := func(v group.Verification) {
		if s.withholds(a) {
			return
		}
		c := n.shard(s.offsets)
		serveShard(c, reply, func(now group.Time, reply group.Reply[kmsg.OffsetCommitResponse]) {
			c.groups().TxnOffsetCommit(now, group.Client{}, req, v, reply)
		}, func(resp *kmsg.OffsetCommitResponse) txnResult { return txnResult{code: responseError(resp)} })
	}
	if c := n.shard(s.offsets); c.unavailable() == nil {
		if v, needed := c.groups().BeginVerification(producer.ID, producer.Epoch); needed {
			s.verify(n, a.request, s.offsets, reply, func() { write(v) })
			return
		}
	}
	write(group.Verification{})
}

// serveOffsetFetch serves OffsetFetch with RequireStable.
func (s *txnSim) serveOffsetFetch(n *isrNode, app *txnApp, reply func(txnResult)) {
	c, acked := n.shard(s.offsets), app.lastAcked
	req := &kmsg.OffsetFetchRequestGroup{Group: txnGroup, MemberEpoch: -1}
	req.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: txnInput, Partitions: []int32{app.input}}}
	serveShard(c, reply, func(now group.Time, reply group.Reply[kmsg.OffsetFetchResponseGroup]) {
		c.groups().StableOffsetFetch(now, req, reply)
	}, func(resp *kmsg.OffsetFetchResponseGroup) txnResult {
		fetched := resp.Topics[0].Partitions[0]
		r := txnResult{code: kerr.TypedErrorForCode(fetched.ErrorCode), offset: max(fetched.Offset, 0)}
		switch r.code {
		case kerr.UnstableOffsetCommit:
			s.tally.UnstableOffsets++
		case nil:
			s.checkFetched(n, app, r.offset, acked)
		}
		return r
	})
}

func (s *txnSim) serveMarker(n *isrNode, p *isrPartition, m batch.Marker, reply func(txnResult)) {
	count := func(r txnResult) {
		switch r.code {
		case kerr.InvalidProducerEpoch:
			s.tally.StaleMarkers++
		case kerr.TransactionCoordinatorFenced:
			s.tally.FencedMarkers++
		}
		reply(r)
	}
	switch c, r := n.shard(p), n.replica(p); {
	case p == s.offsets:
		serveShard(c, count, func(now group.Time, reply group.Reply[struct{}]) { c.groups().EndTransaction(now, m, reply) }, noResult)
	case r == nil:
		reply(resultOf(replication.NotLeaderOrFollower))
	default:
		r.part.ProduceMarker(n.now(), int64(s.w.Now())/1e6, r.expect(txnAppend, func(res exec.Produced) { count(resultOf(res.Code)) }), m)
		r.settle()
	}
}
