package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/test/workload"
)

// monitorAddress is reachable only from inside the pod.
const monitorAddress = "127.0.0.1:8080"

// serveMonitor runs a monitor and serves its commands until ctx ends.
func serveMonitor(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("monitor", flag.ContinueOnError)
	brokers := flags.String("brokers", "", "bootstrap address")
	voters := flags.String("voters", "", "comma-separated addresses of the CONTROLLER listeners")
	viewer := identity.Identity{Role: identity.Viewer}
	flags.StringVar(&viewer.Scope.Namespace, "namespace", "", "namespace of the ReplicaSet")
	flags.StringVar(&viewer.Scope.Name, "replicaset", "", "name of the ReplicaSet, whose viewer certificate is in /secret")
	if err := flags.Parse(args); err != nil {
		return err
	}
	store := mtls.NewStore(viewer, time.Now)
	if _, err := store.Load("/secret"); err != nil {
		return err
	}
	m, err := workload.StartMonitor(ctx, workload.MonitorConfig{
		Bootstrap: *brokers,
		Seeds:     func(context.Context) ([]string, error) { return []string{*brokers}, nil },
		Voters:    observer.Config{Bootstrap: func() []string { return strings.Split(*voters, ",") }, Dialer: &wire.Dialer{Secure: store.Secure}},
	})
	if err != nil {
		return err
	}
	defer m.Stop()
	listener, err := net.Listen("tcp", monitorAddress)
	if err != nil {
		return err
	}
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		report, err := m.Do(r.Context(), workload.MonitorCommand(strings.TrimPrefix(r.URL.Path, "/")))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(report) // The client reports a truncated response.
	})}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// queryMonitor sends a command to the monitor in this pod and prints the report.
func queryMonitor(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return errors.New("query: want one command")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+monitorAddress+"/"+args[0], nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", args[0], body)
	}
	_, err = os.Stdout.Write(body)
	return err
}
