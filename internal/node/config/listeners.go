package config

import (
	"fmt"
	"net/netip"
	"strings"
)

// ClientListener is the part of node.ClientListener that a broker registers.
type ClientListener struct {
	Name, Advertised, AdvertisedFile string
	SecurityProtocol                 SecurityProtocol
}

// SecurityProtocol is Kafka's id of a listener's security protocol.
type SecurityProtocol int16

// The security protocols.
const (
	Plaintext     SecurityProtocol = 0
	SSL           SecurityProtocol = 1
	SASLPlaintext SecurityProtocol = 2
	SASLSSL       SecurityProtocol = 3
)

// maxHostBytes is the length of the longest DNS name.
const maxHostBytes = 253

// SplitAdvertised parses an address that clients must be able to connect to.
func SplitAdvertised(address string) (host string, port uint16, err error) {
	if host, port, err = SplitAddress(address); err != nil {
		return "", 0, err
	}
	ip, notIP := netip.ParseAddr(host)
	unprintable := strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' })
	if host == "" || len(host) > maxHostBytes || unprintable || notIP == nil && ip.IsUnspecified() || port == 0 {
		return "", 0, fmt.Errorf("address %q must have a host and a port that clients can connect to", address)
	}
	return host, port, nil
}
