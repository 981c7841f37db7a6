package main

import (
	"cmp"
	"flag"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
)

// Values of --pod-ids.
const (
	podIDsAuto     = "auto"
	podIDsFixed    = "fixed"
	podIDsPlatform = "platform"
)

// dnsCacheTTL is how long CoreDNS, as kubeadm configures it, may serve a pod's previous address.
const dnsCacheTTL = 30 * time.Second

// options are the flags of the operator.
type options struct {
	leaderElect             bool
	leaderElectionNamespace string
	metricsAddress          string
	healthAddress           string
	watchNamespaces         string
	hostsFile               string
	localNetwork            string
	nodeImage               string
	podIDs                  string
	ownLabels               string
	logLevel                string
	probeRoutes             bool
}

// bind declares the flags. --kubeconfig is declared by controller-runtime.
func (o *options) bind(flags *flag.FlagSet) {
	flags.BoolVar(&o.leaderElect, "leader-elect", true,
		"enable leader election; if disabled, run only one operator")
	flags.StringVar(&o.leaderElectionNamespace, "leader-election-namespace", "",
		"namespace of the leader election Lease; defaults to the operator's namespace")
	flags.StringVar(&o.metricsAddress, "metrics-bind-address", ":8080", "listen address for /metrics; 0 disables it")
	flags.StringVar(&o.healthAddress, "health-probe-bind-address", ":8081", "listen address for /healthz and /readyz; 0 disables them")
	flags.StringVar(&o.watchNamespaces, "watch-namespaces", "", "comma-separated namespaces to watch; defaults to all")
	flags.StringVar(&o.hostsFile, "hosts-file", os.Getenv("HIGHWATER_HOSTS_FILE"),
		"file that maps node host names to addresses, reloaded on change; by default only DNS is used (env HIGHWATER_HOSTS_FILE)")
	flags.StringVar(&o.localNetwork, "local-network", os.Getenv("HIGHWATER_LOCAL_NETWORK"),
		"loopback range of a local cluster's pods, whose addresses the brokers' certificates include (env HIGHWATER_LOCAL_NETWORK)")
	flags.StringVar(&o.nodeImage, "node-image", os.Getenv("HIGHWATER_NODE_IMAGE"),
		"node image for ReplicaSets without spec.image; required (env HIGHWATER_NODE_IMAGE)")
	flags.StringVar(&o.podIDs, "pod-ids", podIDsAuto,
		"default user and group IDs of node pods: fixed (65532), platform (assigned by admission), or auto (platform on OpenShift, otherwise fixed)")
	flags.StringVar(&o.ownLabels, "operator-labels", cmp.Or(os.Getenv("HIGHWATER_OPERATOR_LABELS"), defaultOwnLabels),
		"comma-separated key=value labels of the operator's pods, which NetworkPolicies admit (env HIGHWATER_OPERATOR_LABELS)")
	flags.BoolVar(&o.probeRoutes, "probe-routes", true,
		"connect to the addresses of TLSRoute and Route listeners, and report those that lead to no broker; off with --hosts-file")
	flags.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
}

// namespaces lists --watch-namespaces.
func (o *options) namespaces() []string {
	var all []string
	for name := range strings.SplitSeq(o.watchNamespaces, ",") {
		if name = strings.TrimSpace(name); name != "" {
			all = append(all, name)
		}
	}
	return all
}

func (o *options) level() (slog.Level, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		return 0, fmt.Errorf("--log-level=%s: want debug, info, warn or error", o.logLevel)
	}
	return level, nil
}

func (o *options) check() error {
	if o.nodeImage == "" {
		return fmt.Errorf("--node-image (or HIGHWATER_NODE_IMAGE) is required: it is the image for ReplicaSets without spec.image")
	}
	if !slices.Contains([]string{podIDsAuto, podIDsFixed, podIDsPlatform}, o.podIDs) {
		return fmt.Errorf("--pod-ids=%s: want auto, fixed or platform", o.podIDs)
	}
	return nil
}

// localHosts lists --local-network. A pod gets another of these addresses each time that it is created, so a certificate
// that has them all is valid from its start.
func (o *options) localHosts() (hosts []string, _ error) {
	if o.localNetwork == "" {
		return nil, nil
	}
	network, err := netip.ParsePrefix(o.localNetwork)
	if err != nil || !network.Addr().Is4() || !network.Addr().IsLoopback() || network.Bits() < 24 {
		return nil, fmt.Errorf("--local-network=%s: want a loopback range of at most 256 addresses, such as 127.1.2.0/24", o.localNetwork)
	}
	for address := network.Masked().Addr(); network.Contains(address); address = address.Next() {
		hosts = append(hosts, address.String())
	}
	return hosts, nil
}

// minReady is 0 with a hosts file, which replaces DNS and its caches.
func (o *options) minReady() time.Duration {
	if o.hostsFile != "" {
		return 0
	}
	return dnsCacheTTL
}
