package kafkaapi

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/topicregex"
	"github.com/highwater-io/highwater/internal/txn"
	"github.com/highwater-io/highwater/pkg/wire"
)

const (
	// describedPartitionBytes and listedTransactionBytes bound the memory of an entry in a response, besides its name.
	describedPartitionBytes = 96
	listedTransactionBytes  = 96
	// listTimeout limits the time for authorizing and matching the ids of one ListTransactions request.
	listTimeout = 5 * time.Second
)

// describeTransactions serves DescribeTransactions (KIP-664). It omits the topics that the client may not describe.
func (b *Broker) describeTransactions(req *wire.Request) {
	ids := req.Body.(*kmsg.DescribeTransactionsRequest).TransactionalIDs
	found, codes := make([]*txn.Description, len(ids)), make([]*kerr.Error, len(ids))
	complete := make(chan struct{})
	done := countdown(len(ids)+1, func() { close(complete) })
	for i, id := range ids {
		reply := func(d *txn.Description, code *kerr.Error) {
			found[i], codes[i] = d, code
			done()
		}
		if code := b.withTransaction(req, wire.OpDescribe, id, func(s *txn.Shard, now txn.Time) { s.Describe(now, id, reply) }); code != nil {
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

// transactionFilter holds the filters of ListTransactions that are cheap enough for a shard's lock. Empty ones match all.
type transactionFilter struct {
	states         map[kmsg.TransactionState]bool
	producers      map[int64]bool
	durationMillis int64
}

func newTransactionFilter(body *kmsg.ListTransactionsRequest) (f transactionFilter, unknownStates []string) {
	f = transactionFilter{states: map[kmsg.TransactionState]bool{}, producers: map[int64]bool{}, durationMillis: body.DurationFilterMillis}
	for _, name := range body.StateFilters {
		state, err := kmsg.ParseTransactionState(name)
		if err != nil || state.String() != name {
			state, unknownStates = -1, append(unknownStates, name)
		}
		f.states[state] = true
	}
	for _, id := range body.ProducerIDFilters {
		f.producers[id] = true
	}
	return f, unknownStates
}

func (f transactionFilter) matches(d txn.Description, now txn.Time) bool {
	return (len(f.states) == 0 || f.states[d.State]) && (len(f.producers) == 0 || f.producers[d.Producer.ID]) &&
		(f.durationMillis < 0 || now.WallMillis-d.StartMillis > f.durationMillis)
}

// compileIDPattern returns a function that matches whole ids, or false for a pattern that is invalid or too large.
func compileIDPattern(pattern *string) (func(string) bool, bool) {
	if pattern == nil || *pattern == "" {
		return func(string) bool { return true }, true
	}
	if topicregex.Validate(*pattern) != nil {
		return nil, false
	}
	compiled, err := regexp.Compile(*pattern)
	if err != nil {
		return nil, false
	}
	compiled.Longest()
	return func(id string) bool { return slices.Equal(compiled.FindStringIndex(id), []int{0, len(id)}) }, true
}

// listTransactions serves ListTransactions (KIP-664, KIP-994, KIP-1152) for the ids that the client may describe. A list that
// does not fit the response budget gets POLICY_VIOLATION.
func (b *Broker) listTransactions(req *wire.Request) {
	body := req.Body.(*kmsg.ListTransactionsRequest)
	filter, unknownStates := newTransactionFilter(body)
	named, valid := compileIDPattern(body.TransactionalIDPattern)
	if !valid {
		req.Reply(&kmsg.ListTransactionsResponse{ErrorCode: kerr.InvalidRegularExpression.Code})
		return
	}
	var count, bytes int64
	code := b.visitTransactions(filter, func(d txn.Description) { count, bytes = count+1, bytes+listedTransactionBytes+int64(len(d.ID)) })
	if code != nil {
		req.Reply(&kmsg.ListTransactionsResponse{ErrorCode: code.Code})
		return
	}
	room, err := req.ReserveResponse(bytes + bytes/8 + 64<<10) // ids may be added before the second pass
	if err != nil {
		req.Fail(err)
		return
	}
	resp := &kmsg.ListTransactionsResponse{UnknownStateFilters: unknownStates}
	listed := make([]kmsg.ListTransactionsResponseTransactionState, 0, count)
	code = b.visitTransactions(filter, func(d txn.Description) {
		listed = append(listed, kmsg.ListTransactionsResponseTransactionState{TransactionalID: d.ID, ProducerID: d.Producer.ID, TransactionState: d.State.String()})
	})
	deadline := b.clock.Now().Add(listTimeout)
	listed = slices.DeleteFunc(listed, func(t kmsg.ListTransactionsResponseTransactionState) bool {
		if code == nil && b.clock.Now() > deadline {
			code = kerr.RequestTimedOut
		}
		if code != nil || !req.Permits(wire.OpDescribe, transactionResource(t.TransactionalID)) || !named(t.TransactionalID) {
			return true
		}
		if room -= listedTransactionBytes + int64(len(t.TransactionalID)); room < 0 {
			code = kerr.PolicyViolation
		}
		return false
	})
	if resp.ErrorCode = transactionCode(req, code); code == nil {
		resp.TransactionStates = listed
	}
	req.Reply(resp)
}

// visitTransactions calls visit, with a shard locked, for each id that matches. It then waits until what it saw is committed.
func (b *Broker) visitTransactions(filter transactionFilter, visit func(txn.Description)) (code *kerr.Error) {
	var results []chan *kerr.Error
	loading := b.transactions.Each(func(s *txn.Shard, now txn.Time) {
		result := make(chan *kerr.Error, 1)
		results = append(results, result)
		s.List(now, func(d txn.Description) bool {
			if filter.matches(d, now) {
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
