package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/highwater-io/highwater/internal/node"
)

func addClientListenerFlag(s *pflag.FlagSet, listeners *[]node.ClientListener) {
	s.Var((*clientListenerFlag)(listeners), "client-listener", "a listener for clients, as comma-separated key=value pairs: name, address, "+
		"advertised or advertised-file, and optionally tls=true, client-certificates=true, mechanism (repeatable), oidc-file and oidc-keys-file; "+
		"repeat the flag for each listener; it replaces --listener-external and --advertised-external")
}

// clientListenerFlag is the pflag.Value of --client-listener.
type clientListenerFlag []node.ClientListener

func (*clientListenerFlag) Type() string { return "listener" }

func (f *clientListenerFlag) String() string {
	var names []string
	for _, l := range *f {
		names = append(names, l.Name)
	}
	return strings.Join(names, ",")
}

// Set rejects unknown and repeated keys, either of which could leave a listener less secure than intended.
func (f *clientListenerFlag) Set(text string) error {
	var l node.ClientListener
	texts := map[string]*string{
		"name": &l.Name, "address": &l.Address, "advertised": &l.Advertised, "advertised-file": &l.AdvertisedFile,
		"oidc-file": &l.OIDCFile, "oidc-keys-file": &l.OIDCKeysFile,
	}
	switches := map[string]*bool{"tls": &l.TLS, "client-certificates": &l.ClientCertificates}
	seen := map[string]bool{}
	for pair := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok:
			return fmt.Errorf("%q must be key=value", pair)
		case key == "mechanism":
			l.Mechanisms = append(l.Mechanisms, value)
		case seen[key]:
			return fmt.Errorf("%s is set twice; repeat the flag for another listener", key)
		case texts[key] != nil:
			*texts[key] = value
		case switches[key] != nil:
			on, err := strconv.ParseBool(value)
			if err != nil {
				return fmt.Errorf("%s must be true or false, got %q", key, value)
			}
			*switches[key] = on
		default:
			return fmt.Errorf("unknown key %q; use name, address, advertised, advertised-file, tls, client-certificates, mechanism, oidc-file or oidc-keys-file", key)
		}
		seen[key] = true
	}
	*f = append(*f, l)
	return nil
}
