package main

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/controllers/teardown"
	"github.com/highwater-io/highwater/internal/wire"
)

// The lease. An admin call of a node takes cluster.AdminTimeout at most, which is less than the time between the last
// renewal and the end of the lease: what a deposed operator began is over before another begins.
const (
	leaseName     = "highwater-operator"
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
)

// newManager puts the operator together.
func newManager(ctx context.Context, config *rest.Config, scheme *runtime.Scheme, releaser *teardown.Releaser, o options) (ctrl.Manager, error) {
	live, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	namespaces, denied := splitByAccess(ctx, live, o.namespaces())
	if err := setup.CheckPermissions(ctx, live, namespaces); err != nil {
		return nil, err
	}
	hosts, err := wire.OpenHostTable(o.hostsFile)
	if err != nil {
		return nil, fmt.Errorf("--hosts-file: %w", err)
	}
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme:                        scheme,
		Cache:                         setup.CacheOptions(namespaces),
		MapperProvider:                newMapper,
		Metrics:                       metricsserver.Options{BindAddress: o.metricsAddress},
		HealthProbeBindAddress:        o.healthAddress,
		LeaderElection:                o.leaderElect,
		LeaderElectionID:              leaseName,
		LeaderElectionNamespace:       o.leaderElectionNamespace,
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 new(leaseDuration),
		RenewDeadline:                 new(renewDeadline),
		RetryPeriod:                   new(retryPeriod),
		NewClient: func(config *rest.Config, options client.Options) (client.Client, error) {
			c, err := client.New(config, options)
			return releaser.HideReleased(c), err
		},
	})
	if err != nil {
		return nil, fmt.Errorf("set up the manager: %w", err)
	}
	if len(denied) > 0 {
		ctrl.Log.Info("skipping namespaces in which the operator has no permissions; restore its Role or remove them from --watch-namespaces", "namespaces", denied)
		if err := mgr.Add(manager.RunnableFunc(func(ctx context.Context) error { return awaitAccess(ctx, live, denied) })); err != nil {
			return nil, err
		}
	}
	for _, add := range []func(string, healthz.Checker) error{mgr.AddHealthzCheck, mgr.AddReadyzCheck} {
		if err := add("ping", healthz.Ping); err != nil {
			return nil, fmt.Errorf("health check: %w", err)
		}
	}
	for _, collector := range []prometheus.Collector{
		certificates.Collector{Cache: mgr.GetCache()}, report.StatusCollector{Cache: mgr.GetCache()},
	} {
		if err := metrics.Registry.Register(collector); err != nil {
			return nil, fmt.Errorf("register the metrics: %w", err)
		}
	}
	platformIDs, err := platformAssignsIDs(config, o.podIDs)
	if err != nil {
		return nil, err
	}
	own, err := ownPods(ownNamespace(), o.ownLabels)
	if err != nil {
		return nil, err
	}
	localHosts, err := o.localHosts()
	if err != nil {
		return nil, err
	}
	ctrl.Log.Info("pod defaults", "image", o.nodeImage, "platformAssignsIDs", platformIDs, "minReady", o.minReady())
	open := cluster.OpenLive(hosts, ctrl.Log.WithName("cluster"))
	controllers := setup.Options{
		NodeImage: o.nodeImage, PlatformAssignsIDs: platformIDs, MinReady: o.minReady(), Operator: own,
		ProbeRoutes: o.probeRoutes && o.hostsFile == "",
		LocalHosts:  localHosts,
		Namespaces:  &namespaces,
		Metrics:     metrics.Registry,
	}
	if err := setup.Controllers(ctx, mgr, open, controllers); err != nil {
		return nil, err
	}
	return mgr, nil
}
