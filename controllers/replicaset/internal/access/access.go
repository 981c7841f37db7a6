package access

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Plan is the decision for one reconciliation. The zero value applies the spec now.
type Plan struct {
	// Window is the maintenance window that restarts must observe.
	Window disruption.Window
	// HeldRoutes has the ports of the listeners that keep their earlier addresses.
	HeldRoutes []int32
	// listeners and authorization replace those of the spec unless they are nil.
	listeners     []hwv1alpha1.Listener
	authorization *authorization
}

type authorization struct {
	mode       hwv1alpha1.AuthorizationMode
	superUsers []string
}

func authorizationOf(pod *corev1.Pod) authorization {
	return authorization{specs.AuthorizationOf(pod), specs.SuperUsersOf(pod)}
}

func (a authorization) equal(b authorization) bool {
	return a.mode == b.mode && slices.Equal(a.superUsers, b.superUsers)
}

// Decide chooses the settings of new pods, and reports a change that it holds back.
func Decide(notes *findings.Log, snap observed.Snapshot) Plan {
	p := Plan{Window: disruption.WindowAt(notes, snap.RS, snap.Now)}
	var nodes, brokers []*corev1.Pod
	restarting := false
	for _, node := range snap.Nodes {
		pod := snap.Pods[node.ID]
		if !observed.IsLive(pod) {
			continue
		}
		restarting = restarting || specs.RestartRequested(snap.RS, pod)
		nodes = append(nodes, pod)
		if node.Role.HoldsData() {
			brokers = append(brokers, pod)
		}
	}
	switch {
	case snap.RS.Spec.Paused:
	case !p.Window.Closed || restarting:
		return p
	case listeners.Split(snap) || !agree(nodes, sameAuthorization):
		notes.Explain("the update continues outside the maintenance window until the nodes agree on listeners and authorization")
		return Plan{}
	}

	if len(brokers) == 0 && !snap.RS.Spec.Hibernate {
		warnOfEarlyChange(notes, snap.RS)
	}
	// Only a broker is a model, so that new listeners never come without the authorization that was changed with them.
	if pod := model(notes, snap, brokers, sameListeners); pod != nil && !servesSpec(snap.RS, pod) {
		if served, complete := specs.ListenersOf(snap.RS, pod); complete {
			p.listeners = served
			p.report(notes, snap, "the restart of nodes "+findings.ListIDs(snap.BrokerIDs())+" for spec.listeners")
		}
	}
	if len(brokers) > 0 || snap.RS.Spec.Hibernate { // After hibernation, the change applies with the warning above.
		p.holdRoutes(notes, snap)
	}
	if pod := model(notes, snap, brokers, sameAuthorization); pod != nil && agree(nodes, sameAuthorization) {
		running, wanted := authorizationOf(pod), specs.Authorization(snap.RS)
		if !running.equal(authorization{wanted.Mode, wanted.SuperUsers}) {
			p.authorization = &running
			p.report(notes, snap, "the restart of all nodes for spec.authorization")
		}
	}
	return p
}

// warnOfEarlyChange reports the listeners whose change cannot wait, because no pod with their settings is left.
func warnOfEarlyChange(notes *findings.Log, rs *resolved.ReplicaSet) {
	for _, l := range rs.Status.Listeners {
		if l.State == hwv1alpha1.ListenerChanging || l.State == hwv1alpha1.ListenerRemoving {
			notes.Emit(report.Event{
				Reason: hwv1alpha1.EventOutageExpected, Warning: true, Key: fmt.Sprint(rs.Generation, l.Port),
				Message: fmt.Sprintf("no broker pod is left, so the waiting change of listener %s on port %d applies now; "+
					"update its clients, or revert spec.listeners and request a restart", l.Name, l.Port),
			})
		}
	}
}

func (p Plan) report(notes *findings.Log, snap observed.Snapshot, what string) {
	if snap.RS.Spec.Paused {
		notes.ReportPaused(what)
	} else {
		p.Window.ReportWaiting(notes, what)
	}
}

// model returns the pod whose settings new pods keep. It is nil if the pods disagree, and if none works: the spec may be
// what repairs them.
func model(notes *findings.Log, snap observed.Snapshot, pods []*corev1.Pod, same func(a, b *corev1.Pod) bool) *corev1.Pod {
	if !agree(pods, same) {
		return nil
	}
	for _, pod := range pods {
		if observed.IsReady(pod) {
			return pod
		}
		if observed.RecentlyReady(pod, snap.Now) {
			notes.RecheckAfter(findings.BlockedPoll)
			return pod
		}
	}
	return nil
}

func agree(pods []*corev1.Pod, same func(a, b *corev1.Pod) bool) bool {
	return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !same(pods[0], pod) })
}

func sameAuthorization(a, b *corev1.Pod) bool { return authorizationOf(a).equal(authorizationOf(b)) }

func sameListeners(a, b *corev1.Pod) bool {
	return slices.EqualFunc(specs.ServedListeners(a), specs.ServedListeners(b), specs.ServedListener.Equal)
}

func servesSpec(rs *resolved.ReplicaSet, pod *corev1.Pod) bool {
	served, wanted := specs.ServedListeners(pod), rs.EffectiveListeners()
	lacks := func(l hwv1alpha1.Listener) bool { return !slices.ContainsFunc(served, specs.Served(l).Equal) }
	return len(served) == len(wanted) && !slices.ContainsFunc(wanted, lacks)
}

// ForPods returns a copy of a pod template's ReplicaSet with the settings that are held.
func (p Plan) ForPods(template *resolved.ReplicaSet) *resolved.ReplicaSet {
	if p.listeners == nil && p.authorization == nil {
		return template
	}
	listeners, authorization := template.EffectiveListeners(), template.EffectiveAuthorization()
	if p.listeners != nil {
		listeners = p.listeners
	}
	if a := p.authorization; a != nil {
		authorization = hwv1alpha1.AuthorizationSpec{Mode: cmp.Or(a.mode, hwv1alpha1.AuthorizationDisabled), SuperUsers: a.superUsers}
	}
	return withExactly(template, listeners, authorization)
}

// withExactly returns a copy of rs to whose listeners and authorization no defaults apply. Held settings can be more open
// than spec.clientAccess allows.
func withExactly(rs *resolved.ReplicaSet, listeners []hwv1alpha1.Listener, authorization hwv1alpha1.AuthorizationSpec) *resolved.ReplicaSet {
	exact := *rs
	exact.Spec.ClientAccess = hwv1alpha1.ClientAccessOpen
	exact.Spec.Listeners = &listeners
	exact.Spec.Authorization = &authorization
	return &exact
}

// Provided returns snap with the listeners that need Services and certificates: those that are held, and those that the
// spec has on other ports, so that they are ready when the restarts begin.
func (p Plan) Provided(snap observed.Snapshot) observed.Snapshot {
	if p.listeners == nil {
		return snap
	}
	all := slices.Clone(p.listeners)
	for _, l := range snap.RS.EffectiveListeners() {
		if !slices.ContainsFunc(all, func(held hwv1alpha1.Listener) bool { return held.Port == l.Port }) {
			all = append(all, l)
		}
	}
	snap.RS = withExactly(snap.RS, all, snap.RS.EffectiveAuthorization())
	return snap
}
