package partition

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTransactionOverdueFollowsTheLeadersReport(t *testing.T) {
	p := member(0, nil)
	book := cluster.NewFactBook()
	f := facts{p: &p, leftAfter: -1, defaultMinISR: 1}
	leads := func(leader ident.NodeID) {
		delta := metadata.NewDelta(image(1, nil))
		change := metadata.NewPartitionChange(0)
		change.TopicID, change.Leader = topicID, leader
		if err := delta.Replay(change); err != nil {
			t.Fatal(err)
		}
		f.state.Image = delta.Image(100, 1)
	}
	reports := func(node ident.NodeID, reason, message string) {
		book.SetReport(node, nodeapi.Report{Transactions: []nodeapi.OverdueTransaction{{TopicID: topicID, Reason: reason, Message: message}}})
	}
	views := func(role string, oldest *nodeapi.Transaction) {
		book.SettleTransaction(&nodeapi.Replica{TopicID: topicID, Role: role, Transaction: oldest})
	}
	open := &nodeapi.Transaction{ProducerID: 7, FirstOffset: 40}
	message := nodeapi.OverdueMessage(open, " holds back the last stable offset since offset 41: ", "it hangs")
	next, ended := "TransactionHanging: "+message, "NoOverdueTransaction: "+topicplan.NoOverdueText
	const overdue, resolved = hwv1alpha1.EventTransactionOverdue, hwv1alpha1.EventTransactionResolved
	const hanging = `TransactionHanging: a\x1b%s`
	for _, step := range []struct {
		name        string
		do          func()
		want, event string
	}{
		{"no report", func() { leads(0) }, "", ""},
		{"the report of a broker outside the ISR", func() { reports(9, nodeapi.TransactionHanging, "a\x1b%s") }, "", ""},
		{"unknown reason", func() { reports(0, "New", "a") }, "", ""},
		{"delayed", func() { reports(0, nodeapi.CoordinatorDelayed, "b") }, "CoordinatorDelayed: b", overdue},
		{"hanging", func() { reports(0, nodeapi.TransactionHanging, "a\x1b%s") }, hanging, overdue},
		{"the next transaction", func() { reports(0, nodeapi.TransactionHanging, message) }, next, overdue},
		{"no leader", func() { leads(ident.NoNode) }, next, ""},
		{"the leader restarts", func() { leads(0); book.SetReport(0, nodeapi.Report{}) }, next, ""},
		{"it has the transaction", func() { views(nodeapi.RoleLeader, open) }, next, ""},
		{"operator restarts", func() { book, f.state.Image = cluster.NewFactBook(), nil }, next, ""},
		{"another leader", func() { leads(1) }, next, ""},
		{"it does not know yet that it leads", func() { views(nodeapi.RoleFollower, nil) }, next, ""},
		{"it has a later transaction", func() { views(nodeapi.RoleLeader, &nodeapi.Transaction{FirstOffset: 41}) }, ended, resolved},
		{"an unclean election revives it", func() { reports(1, nodeapi.TransactionHanging, message) }, next, overdue},
		{"that leader restarts", func() { book.SetReport(1, nodeapi.Report{}) }, next, ""},
		{"it has no transaction", func() { views(nodeapi.RoleLeader, nil) }, ended, resolved},
		{"another restart", func() { book = cluster.NewFactBook() }, ended, ""},
		{"only a follower has it", func() { reports(0, nodeapi.TransactionHanging, message) }, next, overdue},
		{"the leader's view does not end it", func() { views(nodeapi.RoleLeader, nil) }, next, ""},
		{"the follower gets a marker", func() { book.SetReport(0, nodeapi.Report{}) }, next, ""},
		{"the leader confirms", func() { views(nodeapi.RoleLeader, nil) }, ended, resolved},
	} {
		step.do()
		f.told = book
		f.judge([]hwv1alpha1.Partition{p}, true)
		after := status(f)
		var got string
		if c := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionTransactionOverdue); c != nil {
			got = c.Reason + ": " + c.Message
		}
		var reasons []string
		for _, e := range events(&p.Status, &after, f.committed(), &f) {
			if strings.HasPrefix(e.Reason, "Transaction") {
				reasons = append(reasons, e.Reason)
			}
		}
		if got != step.want || !slices.Equal(reasons, strings.Fields(step.event)) {
			t.Errorf("%s: condition %q and events %q, want %q and %q", step.name, got, reasons, step.want, step.event)
		}
		p.Status = after
	}
}
