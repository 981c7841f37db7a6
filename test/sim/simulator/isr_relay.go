package simulator

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/relay"
)

// With traitRelay, the records of pipelined followers travel through a store that is slow, and loses and corrupts objects. The
// times are shorter than a node's, like isrLagTime.
const (
	relayStream             = 100 // of dice
	isrRound                = 20 * time.Millisecond
	isrUploadMax            = 120 * time.Millisecond
	isrDownloadMax          = 60 * time.Millisecond
	isrStoreFaults          = 15 // per thousand requests, of each kind
	isrBatchOffsetByte      = 7  // the last of a batch's base offset, which its own checksum omits
	isrBatchLeaderEpochByte = 15
)

// isrObject is what the store returns for a relayed response.
type isrObject struct {
	reference relay.Reference
	content   []byte // nil if the store has lost it
}

// relays reports whether a pipelined follower marks its next request.
func (r *isrReplica) relays() bool {
	return r.n.s.plan.traits[traitRelay] && slices.Contains(r.part.Core().Metadata().ISR, r.n.id) && r.downloads.Allows(r.n.now())
}

// upload sends a response after its records are in the store, or with them if that fails. Responses keep their order.
func (n *isrNode) upload(s *isrSender, span fetchstream.Span, resp exec.FetchResponse) {
	dice, respond := n.s.storeDice, s.respond
	var object *isrObject
	if size := int64(len(resp.Records)); size > 0 && !dice.Chance(isrStoreFaults) {
		reference := relay.Reference{Download: relay.Range{Bytes: size}, Checksum: relay.UpdateChecksum(0, resp.Records)}
		object, resp.Records = &isrObject{reference, resp.Records}, nil
		switch {
		case dice.Chance(isrStoreFaults):
			object.content = nil
		case dice.Chance(isrStoreFaults):
			object.content[[]int{isrBatchOffsetByte, isrBatchLeaderEpochByte}[dice.IntN(2)]] ^= 1 << dice.IntN(4)
		}
	}
	s.uploadedAt = max(s.uploadedAt, n.s.w.Now().Add(dice.Between(0, isrUploadMax))) + 1
	n.after(s.uploadedAt.Sub(n.s.w.Now()), func() { respond(span, resp, object) })
}

// download completes a response in its turn. After a failure, the follower begins a new stream.
func (r *isrReplica) download(span fetchstream.Span, resp exec.FetchResponse, object *isrObject) {
	s, began := r.n.s, r.n.now()
	r.downloadedAt = max(r.downloadedAt, s.w.Now().Add(s.storeDice.Between(0, isrDownloadMax))) + 1
	r.after(r.downloadedAt.Sub(s.w.Now()), func() {
		if object != nil {
			records, err := object.reference.Split(object.content, []relay.Range{object.reference.Download})
			if err != nil {
				s.counts.FailedDownloads++
				r.downloads.Failed(began, r.n.now())
				r.stream = nil
				r.settle()
				return
			}
			s.counts.Relayed++
			resp.Records = records[0]
		}
		r.receive(span, resp)
	})
}

// isrDownloads is a follower's state of the relay.
type isrDownloads struct {
	downloads    relay.Breaker
	downloadedAt ident.Instant // when the latest response is complete
}
