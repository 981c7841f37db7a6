package status

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
)

// tenantObserved is the part of observed that only a tenant has.
type tenantObserved struct {
	// visible is nil if metadataErr is set.
	visible *session.Visible
	users   []hwv1alpha1.User
}

// gatherAsTenant reads the namespace's objects, and what the brokers show to its User.
func gatherAsTenant(ctx context.Context, c *session.Cluster) (*observed, error) {
	o := &observed{rs: c.ReplicaSet}
	var topicsErr, usersErr, partitionsErr error
	o.topics, topicsErr = session.Topics(ctx, c.Kube, o.rs)
	o.users, usersErr = session.Users(ctx, c.Kube, o.rs.Key(), c.Tenant())
	// The Partitions only add detail, and a Role for Topics and Users is enough for a tenant.
	if o.partitions, partitionsErr = session.Partitions(ctx, c.Kube, o.rs); apierrors.IsForbidden(partitionsErr) {
		partitionsErr = nil
	}
	o.objectsErr = errors.Join(topicsErr, usersErr, partitionsErr)
	if o.visible, o.metadataErr = c.Visible(ctx); session.ExitCode(o.metadataErr) == session.ExitUsage {
		return nil, o.metadataErr
	}
	o.now = time.Now().UTC().Truncate(time.Second)
	return o, nil
}

// tenantSnapshot judges only the tenant's partitions and objects. A broker's fault matters through them.
func tenantSnapshot(o *observed) *Snapshot {
	s := &Snapshot{observed: o, Inventory: session.Inventory{
		ReplicaSet: o.rs, Visible: o.visible, MetadataErr: o.metadataErr, Topics: o.topics, Partitions: o.partitions, ObjectsErr: o.objectsErr,
	}}
	r := &Report{
		Namespace: o.rs.Namespace, Name: o.rs.Name, ObservedAt: o.now, Health: Healthy, Live: o.visible != nil,
		Tenant: &Tenant{Namespace: session.TenantOf(o.rs)}, Quorum: Quorum{Leader: -1, Voters: []int32{}}, Nodes: []Node{},
		Rejected: append(rejections(o), rejectedUsers(o.users)...),
	}
	s.Report, s.States = r, tenantStates(o)
	r.Counts, r.Partitions = Counts{PartitionCounts: countStates(s.States)}, needAttention(o, s.States)
	if v := o.visible; v != nil {
		r.ClusterID, r.Counts.Topics, r.Nodes = v.ClusterID.String(), v.Image.NumTopics(), visibleBrokers(o, s.States)
		r.Tenant.describe(v)
	}
	degradations := slices.Concat(partitionDegradations(r.Counts), topicProblems(o))
	if n := len(r.Rejected); n > 0 {
		degradations = append(degradations, session.Count(n, "object")+" with a spec that is not accepted.")
	}
	r.judge(partitionOutages(r.Counts), degradations)
	if unchecked := uncheckedForTenant(o); len(unchecked) > 0 {
		r.Problems, r.Counts.Partial = append(r.Problems, unchecked...), true
		if r.Health == Healthy {
			r.Health = Unknown
		}
	}
	return s
}

// tenantStates returns the committed state of the visible partitions, or else the reported state of those with an object.
func tenantStates(o *observed) []partitionstate.State {
	if o.visible == nil {
		return partitionStates(o)
	}
	return partitionstate.OfImage(o.visible.Image, o.rs)
}

func (t *Tenant) describe(v *session.Visible) {
	t.Principal = v.Principal
	if grant, found := v.Grant(); found && grant.Topics != nil {
		t.Prefix, t.MaxPartitions = grant.Prefix, &grant.Topics.MaxPartitions
		t.UsedPartitions = new(int32(tenantlimit.UsedPartitions(v.Image, grant.Prefix, "") + v.Tenant.HiddenPartitions))
	}
}

func visibleBrokers(o *observed, states []partitionstate.State) []Node {
	nodes, hosted := []Node{}, countByNode(states)
	for broker := range o.visible.Image.Brokers() {
		id := int32(broker.ID)
		c := hosted[id]
		nodes = append(nodes, Node{
			ID: id, Role: hwv1alpha1.RoleData, Broker: apiview.BrokerState(o.visible.Image, id), Pod: specs.PodName(o.rs, id),
			Rack: ptr.Deref(broker.Rack, ""), Leaders: &c.leaders, Replicas: &c.replicas, OutOfSync: &c.outOfSync,
		})
	}
	return nodes
}

func rejectedUsers(users []hwv1alpha1.User) (all []Rejection) {
	for i := range users {
		if c := meta.FindStatusCondition(users[i].Status.Conditions, hwv1alpha1.UserAccepted); c != nil && c.Status == metav1.ConditionFalse {
			all = append(all, Rejection{hwv1alpha1.KindUser, users[i].Name, c.Reason, c.Message})
		}
	}
	return all
}

// topicProblems returns what the operator reports on the Topics, and the metadata does not show.
func topicProblems(o *observed) (problems []string) {
	if full := fullTopics(o); full != "" {
		problems = append(problems, full)
	}
	if overdue := partitionsWith(o, hwv1alpha1.PartitionTransactionOverdue, metav1.ConditionTrue); overdue != "" {
		problems = append(problems, "A transaction is overdue on "+overdue)
	}
	for i := range o.topics {
		t := &o.topics[i]
		ready := meta.FindStatusCondition(t.Status.Conditions, hwv1alpha1.TopicReady)
		if ready != nil && ready.Status != metav1.ConditionTrue && !meta.IsStatusConditionFalse(t.Status.Conditions, hwv1alpha1.TopicAccepted) {
			problems = append(problems, fmt.Sprintf("Topic %s is not ready (%s): %s", t.Name, ready.Reason, ready.Message))
		}
	}
	return problems
}

// uncheckedForTenant describes what keeps a report without problems from being Healthy.
func uncheckedForTenant(o *observed) (unchecked []string) {
	if o.objectsErr != nil {
		unchecked = append(unchecked, fmt.Sprintf("Not checked: the namespace's objects: %v.", o.objectsErr))
	}
	v := o.visible
	if v == nil {
		return append(unchecked, fmt.Sprintf("Not checked: the brokers, so this is what the operator last reported: %v.", o.metadataErr))
	}
	var absent []string
	for i := range o.topics {
		t := &o.topics[i]
		if _, found := v.Image.Topic(t.EffectiveTopic()); !found && !meta.IsStatusConditionFalse(t.Status.Conditions, hwv1alpha1.TopicAccepted) {
			absent = append(absent, t.EffectiveTopic())
		}
	}
	const remedy = "pass --user with a User that may Describe all of the namespace's topics"
	switch {
	case len(absent) > 0:
		unchecked = append(unchecked, fmt.Sprintf("Not checked: %s, such as %s, that the operator has not created or %s may not see. If they are Ready, %s.",
			session.Count(len(absent), "topic"), absent[0], v.Principal, remedy))
	case v.Tenant == nil:
		unchecked = append(unchecked, fmt.Sprintf("Not checked: topics that %s may not see, because the brokers know no tenant for it; %s.", v.Principal, remedy))
	case v.Tenant.HiddenPartitions > 0:
		unchecked = append(unchecked, fmt.Sprintf("Not checked: %s that %s may not see; %s.", session.Count(v.Tenant.HiddenPartitions, "partition"), v.Principal, remedy))
	}
	return unchecked
}

// tenantHeader replaces the fields that describe the whole cluster.
func tenantHeader(w io.Writer, r *Report) {
	t := r.Tenant
	parts := []string{"namespace " + t.Namespace}
	if t.Principal != "" {
		parts[0] += " as " + t.Principal
	}
	if t.MaxPartitions != nil {
		parts = append(parts, fmt.Sprintf("the prefix %q has %d of its %d partitions", t.Prefix, *t.UsedPartitions, *t.MaxPartitions))
	}
	session.Field(w, "Tenant", strings.Join(parts, "; "))
	if r.Live {
		session.Field(w, "Brokers", brokerSummary(r.Nodes))
	}
	session.Field(w, "Partitions", partitionSummary(r.Counts))
}

// tenantBrokers counts only the visible partitions.
func tenantBrokers(w io.Writer, nodes []Node) {
	if len(nodes) == 0 {
		return
	}
	fmt.Fprintln(w)
	table := session.NewTable(w, "NODE", "BROKER", "LEADERS", "IN-SYNC", "RACK")
	for _, n := range nodes {
		table.Row(n.ID, n.Broker, *n.Leaders, fmt.Sprintf("%d/%d", *n.Replicas-*n.OutOfSync, *n.Replicas), n.Rack)
	}
	table.Flush()
}
