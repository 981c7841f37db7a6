package kafkaapi

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	// describedPartitionBytes and listedTransactionBytes bound the memory of an entry in a response, besides its name.
	describedPartitionBytes = 96
	listedTransactionBytes  = 96
	// listTimeout limits the time for matching the pattern of one ListTransactions request.
	listTimeout = 5 * time.Second
)

// describeTransactions serves DescribeTransactions (KIP-664). It omits the topics that the client may not describe.
func (h *transactionHandler) describeTransactions(req *wire.Request) {
	ids := req.Body.(*kmsg.DescribeTransactionsRequest).TransactionalIDs
	found, codes := make([]*txn.Description, len(ids)), make([]*kerr.Error, len(ids))
	complete := make(chan struct{})
	done := countdown(len(ids)+1, func() { close(complete) })
	for i, id := range ids {
		reply := func(d *txn.Description, code *kerr.Error) {
			found[i], codes[i] = d, code
			done()
		}
		if code := h.withTransaction(req, wire.OpDescribe, id, func(s *txn.Shard, now txn.Time) { s.Describe(now, id, reply) }); code != nil {
			reply(nil, code)
		}
	}
	done()
	<-complete
	var bytes int64
	for _, d := range found {
		for i := 0; d != nil && i < len(d.Partitions); i++ {
			bytes += describedPartitionBytes + int64(len(d.Partitions[i].Topic))
		}
	}
	if !reserveForState(req, bytes) {
		return
	}
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for i, id := range ids {
		state := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: transactionCode(req, codes[i])}
		if d := found[i]; d != nil {
			state.State, state.TimeoutMillis, state.StartTimestamp = d.State.String(), d.TimeoutMillis, d.StartMillis
			state.ProducerID, state.ProducerEpoch = d.Producer.ID, d.Producer.Epoch
			for topic, indexes := range txn.ByTopic(d.Partitions) {
				if maySeeTopic(req, topic) {
					state.Topics = append(state.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: topic, Partitions: indexes})
				}
			}
		}
		resp.TransactionStates = append(resp.TransactionStates, state)
	}
	req.Reply(resp)
}

// transactionFilter holds the filters of a ListTransactions request. Empty ones match all.
type transactionFilter struct {
	req            *wire.Request
	states         map[kmsg.TransactionState]bool
	unknownStates  []string
	producers      map[int64]bool
	durationMillis int64
	// pattern may be nil. Every id that it matches starts with prefix.
	pattern *regexp.Regexp
	prefix  string
}

// newTransactionFilter returns false for a pattern that is invalid or too large.
func newTransactionFilter(req *wire.Request) (transactionFilter, bool) {
	body := req.Body.(*kmsg.ListTransactionsRequest)
	f := transactionFilter{req: req, states: map[kmsg.TransactionState]bool{}, producers: map[int64]bool{}, durationMillis: body.DurationFilterMillis}
	for _, name := range body.StateFilters {
		state, err := kmsg.ParseTransactionState(name)
		if err != nil || state.String() != name {
			state, f.unknownStates = -1, append(f.unknownStates, name)
		}
		f.states[state] = true
	}
	for _, id := range body.ProducerIDFilters {
		f.producers[id] = true
	}
	if body.TransactionalIDPattern == nil || *body.TransactionalIDPattern == "" {
		return f, true
	}
	err := group.ValidateRegex(*body.TransactionalIDPattern)
	if err == nil {
		f.pattern, err = regexp.Compile(*body.TransactionalIDPattern)
	}
	if err == nil {
		f.pattern.Longest()
		f.prefix, _ = f.pattern.LiteralPrefix()
	}
	return f, err == nil
}

// selects applies the client's ACLs and all filters but the pattern, which is too expensive for a shard's lock.
func (f transactionFilter) selects(d txn.Description, now txn.Time) bool {
	return (len(f.states) == 0 || f.states[d.State]) && (len(f.producers) == 0 || f.producers[d.Producer.ID]) &&
		(f.durationMillis < 0 || now.WallMillis-d.StartMillis > f.durationMillis) && strings.HasPrefix(d.ID, f.prefix) &&
		f.req.Permits(wire.OpDescribe, transactionResource(d.ID))
}

func listedBytes(d txn.Description) int64 { return listedTransactionBytes + int64(len(d.ID)) }

// listTransactions serves ListTransactions (KIP-664, KIP-994, KIP-1152) for the ids that the client may describe. A selection
// that does not fit the response budget gets POLICY_VIOLATION.
func (h *transactionHandler) listTransactions(req *wire.Request) {
	filter, valid := newTransactionFilter(req)
	if !valid {
		req.Reply(&kmsg.ListTransactionsResponse{ErrorCode: kerr.InvalidRegularExpression.Code})
		return
	}
	count, bytes := 0, int64(0)
	code := h.visitTransactions(filter, func(d txn.Description) { count, bytes = count+1, bytes+listedBytes(d) })
	resp := &kmsg.ListTransactionsResponse{UnknownStateFilters: filter.unknownStates}
	if code == nil && count > 0 {
		room, err := req.ReserveResponse(bytes + bytes/8 + 64<<10) // ids may be added before the second pass
		if err != nil {
			req.Fail(err)
			return
		}
		if code = kerr.PolicyViolation; room >= bytes {
			resp.TransactionStates, code = h.collectTransactions(filter, count, room)
		}
	}
	resp.ErrorCode = transactionCode(req, code)
	req.Reply(resp)
}

type listedTransaction = kmsg.ListTransactionsResponseTransactionState

func (h *transactionHandler) collectTransactions(filter transactionFilter, expected int, room int64) ([]listedTransaction, *kerr.Error) {
	listed := make([]listedTransaction, 0, expected)
	code := h.visitTransactions(filter, func(d txn.Description) {
		if room -= listedBytes(d); room >= 0 {
			listed = append(listed, listedTransaction{TransactionalID: d.ID, ProducerID: d.Producer.ID, TransactionState: d.State.String()})
		}
	})
	if room < 0 {
		code = kerr.CoordinatorLoadInProgress // the retry reserves more
	}
	if filter.pattern != nil {
		deadline := h.clock.Now().Add(listTimeout)
		listed = slices.DeleteFunc(listed, func(t listedTransaction) bool {
			if h.clock.Now() > deadline {
				code = kerr.RequestTimedOut
			}
			return code != nil || !slices.Equal(filter.pattern.FindStringIndex(t.TransactionalID), []int{0, len(t.TransactionalID)})
		})
	}
	if code != nil {
		return nil, code
	}
	return listed, nil
}

// visitTransactions calls visit, with a shard locked, for each selected id. It then waits until what it saw is committed.
func (h *transactionHandler) visitTransactions(filter transactionFilter, visit func(txn.Description)) (code *kerr.Error) {
	var results []chan *kerr.Error
	loading := h.transactions.Each(func(s *txn.Shard, now txn.Time) {
		result := make(chan *kerr.Error, 1)
		results = append(results, result)
		s.List(now, func(d txn.Description) bool {
			if filter.selects(d, now) {
				visit(d)
			}
			return true
		}, func(_ *struct{}, code *kerr.Error) { result <- code })
	})
	if loading > 0 {
		return kerr.CoordinatorLoadInProgress
	}
	for _, result := range results {
		code = cmp.Or(code, <-result)
	}
	if code == kerr.NotCoordinator { // clients do not expect it from a request to every broker
		return kerr.CoordinatorLoadInProgress
	}
	return code
}
