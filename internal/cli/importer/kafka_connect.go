package importer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/wire/clientconfig"
)

// connect returns a client of the source cluster after one of its brokers has responded.
func connect(ctx context.Context, bootstrapServers, propertiesFile string) (*kgo.Client, error) {
	var config clientconfig.Config
	if propertiesFile != "" {
		var err error
		if config, err = clientconfig.Load(propertiesFile); err != nil {
			return nil, err
		}
	}
	var seeds []string
	for seed := range strings.SplitSeq(cmp.Or(bootstrapServers, config.BootstrapServers), ",") {
		if _, address, hasProtocol := strings.Cut(seed, "://"); hasProtocol {
			seed = address // Kafka's tools accept and ignore a listener name.
		}
		if strings.Contains(seed, "@") {
			return nil, session.Usagef("a broker address cannot contain credentials; put them in the file that --command-config names")
		}
		if seed = strings.TrimSpace(seed); seed != "" {
			seeds = append(seeds, seed)
		}
	}
	if len(seeds) == 0 {
		return nil, session.Usagef("no broker address; pass --bootstrap-server HOST:PORT or set bootstrap.servers")
	}
	options := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.ClientID("highwater-import"), kgo.RequestRetries(3), kgo.DisableClientMetrics()}
	client, err := kgo.NewClient(append(options, config.Options()...)...)
	if err != nil {
		return nil, session.Usagef("invalid broker address: %w", err)
	}
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, fmt.Errorf("connect to %s: %w\n%s", strings.Join(seeds, ","), err, connectionRemedy(err))
	}
	return client, nil
}

func connectionRemedy(err error) string {
	switch {
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "Check the user name, the password and sasl.mechanism."
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return "Check that security.protocol and sasl.mechanism match the listener."
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "Check that ssl.truststore.location has the cluster's CA certificate, and that the address is one of the certificate's names."
	case errors.Is(err, io.EOF), errors.As(err, new(tls.RecordHeaderError)), strings.Contains(err.Error(), "tls alert record"):
		return "If the listener needs TLS or SASL, pass --command-config with a matching security.protocol."
	}
	return "Check the address, and that the settings in --command-config match the listener."
}
