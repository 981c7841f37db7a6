package node

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
)

// MaxClientListeners limits Config.ClientListeners.
const MaxClientListeners = 16

// ClientListener is a port on which a broker serves Kafka clients.
type ClientListener struct {
	// Name is the listener's name in the broker's registration, such as EXTERNAL or CLIENT_9096. It must be the same on
	// all brokers.
	Name string
	// Address is the host:port to bind, and Advertised the one that clients are given.
	Address, Advertised string
	// AdvertisedFile replaces Advertised for an address that is assigned late or changes. The broker applies the file's
	// host:port while it runs, and does not advertise the listener while the file holds "pending" or nothing. An empty
	// file delays the broker's registration by up to 2 minutes.
	AdvertisedFile string
	// TLS encrypts the connections with a certificate from Security.TLSDir.
	TLS bool
	// ClientCertificates requires a certificate from each client. It requires TLS and excludes Mechanisms.
	ClientCertificates bool
	// Mechanisms lists the SASL mechanisms: SCRAM-SHA-512, SCRAM-SHA-256 and, only with TLS, PLAIN and OAUTHBEARER.
	Mechanisms []string
	// OIDCFile adds OAUTHBEARER with the tokens of an OIDC provider, which the file describes; the broker applies its
	// changes. It requires TLS. Tokens of ServiceAccounts are accepted too only if Mechanisms has OAUTHBEARER.
	OIDCFile string
	// OIDCKeysFile, if set, is where the broker keeps the provider's keys across restarts.
	OIDCKeysFile string
}

func (l ClientListener) usesSASL() bool { return len(l.Mechanisms) > 0 || l.OIDCFile != "" }

// clientListeners returns the listeners on which the node serves clients.
func (c *Config) clientListeners() []ClientListener {
	switch {
	case !c.Data:
		return nil
	case len(c.ClientListeners) > 0:
		return c.ClientListeners
	}
	return []ClientListener{{Name: string(wire.External), Address: c.ExternalListener, Advertised: c.AdvertisedExternal}}
}

// advertisedListeners returns what the broker registers for its client listeners.
func (c *Config) advertisedListeners() []config.ClientListener {
	var advertised []config.ClientListener
	for _, l := range c.clientListeners() {
		advertised = append(advertised, config.ClientListener{
			Name: l.Name, Advertised: l.Advertised, AdvertisedFile: l.AdvertisedFile, SecurityProtocol: l.securityProtocol(),
		})
	}
	return advertised
}

func (l ClientListener) securityProtocol() config.SecurityProtocol {
	switch sasl := l.usesSASL(); {
	case sasl && l.TLS:
		return config.SASLSSL
	case sasl:
		return config.SASLPlaintext
	case l.TLS:
		return config.SSL
	}
	return config.Plaintext
}

func (c *Config) validateClientListeners() error {
	var errs []error
	switch {
	case len(c.ClientListeners) > 0 && !c.Data:
		return errors.New("--client-listener requires the data role; remove the flag or add the role")
	case len(c.ClientListeners) > MaxClientListeners:
		return fmt.Errorf("--client-listener is given %d times; the limit is %d", len(c.ClientListeners), MaxClientListeners)
	case len(c.ClientListeners) == 0 && c.Data:
		return errors.Join(checkAddress("--listener-external", c.ExternalListener), checkAddress("--advertised-external", c.AdvertisedExternal))
	}
	for i, l := range c.ClientListeners {
		problems := slices.Concat(l.addressProblems(), l.securityProblems(c.Security))
		if slices.ContainsFunc(c.ClientListeners[:i], func(other ClientListener) bool { return other.Name == l.Name }) {
			problems = append(problems, errors.New("the name is used twice; give each listener its own"))
		}
		for _, err := range problems {
			if err != nil {
				errs = append(errs, fmt.Errorf("--client-listener %q: %w", l.Name, err))
			}
		}
	}
	return errors.Join(errs...)
}

func checkAddress(field, address string) error {
	if _, _, err := config.SplitAddress(address); err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}

var listenerName = regexp.MustCompile(`^[A-Z][A-Z0-9_]{0,31}$`)

func (l ClientListener) addressProblems() []error {
	problems := []error{checkAddress("address", l.Address)}
	if !listenerName.MatchString(l.Name) {
		problems = append(problems, errors.New("name must be 1 to 32 capital letters, digits or underscores, starting with a letter"))
	}
	if slices.Contains([]wire.Listener{wire.Controller, wire.Internal, wire.HTTP}, wire.Listener(l.Name)) {
		problems = append(problems, errors.New("the name is reserved for the node's own listener; choose another"))
	}
	switch {
	case (l.Advertised == "") == (l.AdvertisedFile == ""):
		problems = append(problems, errors.New("set exactly one of advertised and advertised-file"))
	case l.Advertised != "":
		if _, _, err := config.SplitAdvertised(l.Advertised); err != nil {
			problems = append(problems, fmt.Errorf("advertised: %w", err))
		}
	}
	return problems
}

// saslMechanisms are the supported mechanisms, of which bearerMechanisms send a reusable secret.
var (
	bearerMechanisms = []string{"PLAIN", "OAUTHBEARER"}
	saslMechanisms   = append([]string{"SCRAM-SHA-512", "SCRAM-SHA-256"}, bearerMechanisms...)
)

func (l ClientListener) securityProblems(security Security) (problems []error) {
	bad := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	if l.TLS && security.TLSDir == "" {
		bad("tls requires a certificate; set --tls-dir")
	}
	if (l.ClientCertificates || slices.Contains(l.Mechanisms, "OAUTHBEARER")) && security.ReplicaSet == "" {
		bad("certificates and tokens are valid for one ReplicaSet; set --replicaset")
	}
	if l.ClientCertificates && !l.TLS {
		bad("client-certificates requires tls")
	}
	if l.OIDCFile != "" && !l.TLS {
		bad("oidc-file would send credentials unencrypted; add tls")
	}
	if l.OIDCKeysFile != "" && l.OIDCFile == "" {
		bad("oidc-keys-file requires oidc-file")
	}
	if l.ClientCertificates && l.usesSASL() {
		bad("client-certificates cannot be combined with a mechanism; use a listener for each")
	}
	for i, mechanism := range l.Mechanisms {
		switch {
		case !slices.Contains(saslMechanisms, mechanism):
			bad("unknown mechanism %q; use %s", mechanism, strings.Join(saslMechanisms, ", "))
		case slices.Contains(l.Mechanisms[:i], mechanism):
			bad("mechanism %s is listed twice", mechanism)
		case !l.TLS && slices.Contains(bearerMechanisms, mechanism):
			bad("mechanism %s would send credentials unencrypted; add tls", mechanism)
		}
	}
	return problems
}
