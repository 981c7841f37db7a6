package main

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"sync"

	"github.com/go-logr/logr"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/controllers/teardown"
	"github.com/highwater-io/highwater/internal/buildinfo"
)

func main() {
	var o options
	o.bind(flag.CommandLine)
	flag.Parse()
	var err error
	if ctx := ctrl.SetupSignalHandler(); flag.Arg(0) == "hook" {
		err = runHook(ctx, flag.Args()[1:])
	} else {
		err = run(ctx, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "highwater-operator:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	level, err := o.level()
	if err != nil {
		return err
	}
	if err := o.check(); err != nil {
		return err
	}
	log := logr.FromSlogHandler(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	ctrl.SetLogger(log)
	klog.SetLogger(log)
	log.Info("highwater-operator", "version", buildinfo.Version)
	boundHeap(log)

	config, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("find the Kubernetes cluster: %w", err)
	}
	config.Wrap(salvage.Transport(log))
	scheme, err := setup.Scheme()
	if err != nil {
		return err
	}
	releaser, err := teardown.New(config, scheme)
	if err != nil {
		return err
	}
	// The releaser runs outside the manager, because it must neither wait for the caches nor stop with the reconcilers.
	var released sync.WaitGroup
	released.Go(func() { releaser.Run(ctrl.LoggerInto(ctx, log.WithName("teardown")), namespacesAtRisk(o.namespaces())) })
	defer func() {
		// Only a signal waits for it. After an error, such as a lost Lease, the process must exit immediately.
		if ctx.Err() != nil {
			released.Wait()
		}
	}()

	mgr, err := newManager(ctx, config, scheme, releaser, o)
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}
