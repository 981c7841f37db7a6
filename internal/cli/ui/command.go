package ui

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/cli/activity"
	"github.com/highwater-io/highwater/internal/cli/session"
)

// Command returns the ui command.
func Command(s *session.Session) *cobra.Command {
	var port uint16
	var price activity.Price
	cmd := &cobra.Command{
		Use:   "ui [REPLICASET]",
		Short: "Serve a live, read-only page with the brokers, the partitions, the load, the lag and the traffic across zones",
		Long: `Serve a live, read-only page on 127.0.0.1 until interrupted, and print its URL. The page reads the cluster with your
permissions. Its URL has a token that is new for each run; anyone on this machine who has the URL can read the page.

With --user or --command-config, the page has only the topics, groups and clients that the brokers show to that principal.`,
		Example:           "  " + s.Program + " ui\n  " + s.Program + " ui logs -n kafka --user shop/shop.checkout",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: s.CompleteReplicaSet(),
		RunE: func(cmd *cobra.Command, args []string) error {
			principal := cmp.Or(cmd.Flag("user").Value.String(), cmd.Flag("command-config").Value.String())
			return run(cmd.Context(), s, append(args, "")[0], principal, port, price)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "port on 127.0.0.1 (default: a free one)")
	price.AddFlag(cmd)
	return s.BindClient(cmd)
}

func run(ctx context.Context, s *session.Session, name, principal string, port uint16, price activity.Price) error {
	address := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(address))
	if err != nil {
		return fmt.Errorf("%w; choose another --port, or omit it", err)
	}
	defer listener.Close()
	reports, err := connect(ctx, s, name, principal)
	if err != nil {
		return err
	}
	defer reports.close()

	token := rand.Text()
	server := &http.Server{Handler: newHandler(token, reports.routes(price)), ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	fmt.Fprintf(s.Out, "http://%s/%s/\n", listener.Addr(), token)
	fmt.Fprintln(s.ErrOut, "Open this URL in a browser. Press Ctrl-C to stop.")
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
