package main

import (
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/go-logr/logr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/charthook"
	"github.com/highwater-io/highwater/controllers/setup"
)

// hookTimeout leaves time to clean up and report before Helm's default timeout of 5 minutes.
const hookTimeout = 4 * time.Minute

// runHook runs one of the Helm chart's hooks instead of the operator.
func runHook(ctx context.Context, args []string) error {
	if len(args) == 0 || args[0] != "apply" && args[0] != "test" {
		return errors.New("usage: highwater-operator hook apply|test [flags]")
	}
	flags := flag.NewFlagSet("highwater-operator hook "+args[0], flag.ExitOnError)
	manifest := flags.String("manifest", "", "apply: the ReplicaSet, as base64-encoded JSON")
	test := charthook.SmokeTest{Out: os.Stdout}
	flags.StringVar(&test.Namespace, "namespace", "default", "test: a namespace that the operator watches")
	flags.StringVar(&test.ReplicaSet, "replicaset", "", "test: the ReplicaSet to produce to and consume from; if empty, only the operator is tested")
	flags.StringVar((*string)(&test.ServiceAccount.Name), "service-account", "", "test: the pod's ServiceAccount, for a listener that accepts only tokens")
	flags.StringVar(&test.ServiceAccount.Namespace, "service-account-namespace", "", "test: the namespace of --service-account")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}

	ctrl.SetLogger(logr.Discard())
	config, err := ctrl.GetConfig()
	if err != nil {
		return fmt.Errorf("find the Kubernetes cluster: %w", err)
	}
	scheme, err := setup.Scheme()
	if err != nil {
		return err
	}
	if test.Client, err = client.New(config, client.Options{Scheme: scheme}); err != nil {
		return fmt.Errorf("create a client: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	if args[0] == "test" {
		return test.Run(ctx)
	}
	// The kubelet would expand $(NAME) in a plain argument.
	decoded, err := base64.StdEncoding.DecodeString(*manifest)
	if err != nil {
		return fmt.Errorf("--manifest: %w", err)
	}
	return charthook.Apply(ctx, test.Client, decoded)
}
