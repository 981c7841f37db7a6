package main

import (
	"net"

	"github.com/spf13/cobra"

	"github.com/highwater-io/highwater/internal/wire/relay"
)

// relayCommand is what the plugin runs in a tenant's namespace.
func relayCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "relay DOMAIN...",
		Short:  "Relay forwarded connections to the brokers in these domains, until it is idle",
		Hidden: true,
		Args:   cobra.MinimumNArgs(1),
		RunE: func(command *cobra.Command, domains []string) error {
			listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: relay.Port})
			if err != nil {
				return err
			}
			return relay.Server{Domains: domains, Dial: new(net.Dialer).DialContext, IdleTimeout: relay.IdleTimeout}.Serve(command.Context(), listener)
		},
	}
}
