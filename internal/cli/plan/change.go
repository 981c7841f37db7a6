package plan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/internal/cli/forecast"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// concurrentDryRuns limits the requests in flight to the API server.
const concurrentDryRuns = 8

func runChange(ctx context.Context, s *session.Session, o options) error {
	manifests, err := readManifests(o.files, o.recursive, s.In)
	if err != nil {
		return err
	}
	namespace, err := s.Namespace()
	if err != nil {
		return err
	}
	if err := checkManifests(manifests, namespace, s.NamespaceFlag() != ""); err != nil {
		return err
	}
	kube, err := s.Client()
	if err != nil {
		return err
	}
	outcomes := make([]outcome, len(manifests))
	requests, requestCtx := errgroup.WithContext(ctx)
	requests.SetLimit(concurrentDryRuns)
	for i, manifest := range manifests {
		requests.Go(func() (err error) {
			outcomes[i], err = o.apply.dryRun(requestCtx, kube, manifest)
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return err
	}
	return printChange(ctx, s, o.format, outcomes)
}

// Preview prints the plan for a patch of a ReplicaSet. after is the result of a dry run. Preview returns
// session.ErrProblem if the change would be blocked.
func Preview(ctx context.Context, s *session.Session, format session.Format, before, after *hwv1alpha1.ReplicaSet) error {
	from, fromErr := runtime.DefaultUnstructuredConverter.ToUnstructured(before)
	to, toErr := runtime.DefaultUnstructuredConverter.ToUnstructured(after)
	if err := errors.Join(fromErr, toErr); err != nil {
		return err
	}
	object := Object{APIVersion: hwv1alpha1.GroupVersion.String(), Kind: hwv1alpha1.KindReplicaSet, Namespace: after.Namespace, Name: after.Name}
	object.setChanges(from, to)
	return printChange(ctx, s, format, []outcome{{Object: object, before: before, after: after}})
}

func printChange(ctx context.Context, s *session.Session, format session.Format, outcomes []outcome) error {
	report := ChangeReport{Losses: []forecast.Notice{}, Plans: []*forecast.Plan{}}
	var sets []client.ObjectKey
	applied := map[client.ObjectKey][]client.Object{}
	for _, o := range outcomes {
		report.Objects, report.Blocked = append(report.Objects, o.Object), report.Blocked || o.Result == Rejected
		// A User affects no node and no partition, so it needs no simulation.
		if _, isUser := o.after.(*hwv1alpha1.User); isUser || o.after == nil {
			continue
		}
		report.Losses = append(report.Losses, forecast.ObjectLosses(o.before, o.after)...)
		if m, isMirror := o.after.(*hwv1alpha1.Mirror); isMirror {
			plan, err := planMirror(ctx, s, m, o.Result == Created)
			if err != nil {
				return err
			}
			report.add(plan)
			continue
		}
		key := forecast.ReplicaSetOf(o.after)
		if applied[key] == nil {
			sets = append(sets, key)
		}
		applied[key] = append(applied[key], o.after)
	}
	views := tenantViews{s, map[tenantKey]tenantView{}}
	for _, key := range sets {
		plans, err := planFor(ctx, s, views, key, applied[key])
		if err != nil {
			return err
		}
		for _, plan := range plans {
			report.add(plan)
		}
	}
	kube, err := s.Client()
	if err != nil {
		return err
	}
	read := func(ctx context.Context, rs *resolved.ReplicaSet) (*metadata.Image, error) {
		return readImage(ctx, s, rs)
	}
	images, err := checkUsers(ctx, kube, read, outcomes, &report)
	if err != nil {
		return err
	}
	if err := checkTenantUsers(ctx, kube, views, images, outcomes, &report); err != nil {
		return err
	}
	if err := checkGroups(ctx, kube, views, images, outcomes, &report); err != nil {
		return err
	}
	if err := checkDisplacedUsers(ctx, kube, outcomes, &report); err != nil {
		return err
	}
	if err := views.checkFlagsUsed(outcomes); err != nil {
		return err
	}
	forecast.SortLosses(report.Losses)
	if err := format.Print(s.Out, report, func(w io.Writer) { writeChange(w, report) }); err != nil || !report.Blocked {
		return err
	}
	return session.ErrProblem
}

func (r *ChangeReport) add(plan *forecast.Plan) {
	r.Plans, r.Losses, r.Blocked = append(r.Plans, plan), append(r.Losses, plan.Losses...), r.Blocked || len(plan.Blockers) > 0 || plan.Clients.Blocks()
}

// merge adds a plan that has no moves, and steps that do not depend on others, to the one for the same ReplicaSet.
func (r *ChangeReport) merge(plan *forecast.Plan) {
	if i := slices.IndexFunc(r.Plans, func(p *forecast.Plan) bool { return p.Namespace == plan.Namespace && p.ReplicaSet == plan.ReplicaSet }); i >= 0 {
		known := func(n forecast.Notice) bool { return slices.Contains(r.Plans[i].Blockers, n) }
		r.Plans[i].Blockers = append(r.Plans[i].Blockers, slices.DeleteFunc(plan.Blockers, known)...)
		r.Plans[i].Assumptions = append(r.Plans[i].Assumptions, plan.Assumptions...)
		r.Plans[i].Steps = append(r.Plans[i].Steps, plan.Steps...)
		slices.SortStableFunc(r.Plans[i].Steps, func(a, b forecast.Step) int { return a.Stage - b.Stage })
	} else if len(plan.Steps)+len(plan.Blockers)+len(plan.Assumptions) > 0 {
		r.Plans = append(r.Plans, plan)
	}
}

// planFor plans the changes to one ReplicaSet and its topics. If the caller may not read it, each tenant has its own plan.
func planFor(ctx context.Context, s *session.Session, views tenantViews, key client.ObjectKey, applied []client.Object) ([]*forecast.Plan, error) {
	kube, err := s.Client()
	if err != nil {
		return nil, err
	}
	in := forecast.Input{API: kube, ReplicaSet: &hwv1alpha1.ReplicaSet{}, Applied: applied}
	i := slices.IndexFunc(applied, func(o client.Object) bool { _, is := o.(*hwv1alpha1.ReplicaSet); return is })
	switch err := kube.Get(ctx, key, in.ReplicaSet); {
	case apierrors.IsNotFound(err) && i >= 0:
		in.ReplicaSet = applied[i].(*hwv1alpha1.ReplicaSet)
	case apierrors.IsNotFound(err) || err == nil && !in.ReplicaSet.DeletionTimestamp.IsZero():
		return []*forecast.Plan{forecast.WithoutReplicaSet(key, applied)}, nil
	case apierrors.IsForbidden(err) && !slices.ContainsFunc(applied, func(o client.Object) bool { return o.GetNamespace() == key.Namespace }):
		return planAsTenants(ctx, kube, views, key, applied)
	case err != nil:
		return nil, fmt.Errorf("read ReplicaSet %s: %w", key, err)
	}
	if in.Existing, err = listExisting(ctx, kube, omission.InForce(in.ReplicaSet)); err != nil {
		return nil, err
	}
	ofTenants, err := listTenantObjects(ctx, kube, in)
	if err != nil {
		return nil, err
	}
	in.Existing = append(in.Existing, ofTenants...)
	if in.Observed, err = observeIfRunning(ctx, s, omission.InForce(in.ReplicaSet)); err != nil {
		return nil, err
	}
	plan, err := forecast.Change(ctx, in)
	return []*forecast.Plan{plan}, err
}
