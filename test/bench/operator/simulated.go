package operator

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"sigs.k8s.io/yaml"

	"github.com/highwater-io/highwater/internal/localkube/kubelet"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// SimulateCommand is the first argument with which this program acts as a broker.
	SimulateCommand   = "simulate-broker"
	heartbeatInterval = 500 * time.Millisecond
)

// writeSimulatedImage returns a directory whose highwater-node is the real one for voters, and this program for
// brokers.
func writeSimulatedImage(dir, bin string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	image := filepath.Join(dir, "simulated")
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *--roles=data*) exec %q %s --reports=%q \"$@\";; esac\nexec %q \"$@\"\n",
		self, SimulateCommand, dir, filepath.Join(bin, "highwater-node"))
	return image, errors.Join(os.Mkdir(image, 0o755),
		os.WriteFile(filepath.Join(image, "highwater-node"), []byte(script), 0o755))
}

// simulatedBroker registers, sends heartbeats, passes its probes and serves the files of writeReports. It has no logs, so
// it never changes an ISR.
type simulatedBroker struct {
	flags  map[string]string
	config struct {
		ClusterID ident.UUID             `json:"clusterId"`
		Voters    []nodeapi.VoterSetting `json:"voters"`
	}
	page     nodeapi.FactPage
	unfenced atomic.Bool
}

// SimulateBroker takes the arguments of highwater-node, and runs until ctx ends.
func SimulateBroker(ctx context.Context, args []string) error {
	s := &simulatedBroker{flags: map[string]string{}}
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		s.flags[name] = value
	}
	text, err := os.ReadFile(s.flags["config"])
	if err != nil {
		return err
	}
	hosts, hostsErr := wire.OpenHostTable(os.Getenv(kubelet.HostsVariable))
	s.page.DirectoryID, err = ident.ParseUUID(s.flags["directory-id"])
	if err := errors.Join(err, hostsErr, yaml.Unmarshal(text, &s.config)); err != nil {
		return err
	}
	store, err := s.loadCertificate()
	if err != nil {
		return err
	}
	_, _ = rand.Read(s.page.Incarnation[:]) // never fails
	// The controller fences a broker as soon as its INTERNAL listener refuses connections.
	internal, err := wire.NewServer(wire.ServerConfig{Listener: wire.Internal, TLS: store.PeerConfig(), Handler: wire.HandlerFunc(s.serveKafka)})
	if err != nil {
		return err
	}
	web := &http.Server{Handler: s, ReadHeaderTimeout: time.Second}
	serveWeb := func(l net.Listener) error { return web.Serve(mixedListener{l, store.HTTPConfig()}) }
	for name, serve := range map[wire.Listener]func(net.Listener) error{wire.HTTP: serveWeb, wire.Internal: internal.Serve} {
		address, found := hosts.Listen(name)
		if !found {
			return fmt.Errorf("the hosts file has no address for listener %s", name)
		}
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
		if err != nil {
			return err
		}
		defer listener.Close()
		go serve(listener) //nolint:errcheck // The probes fail then.
	}
	for attempt := 0; pause(ctx, heartbeatInterval) == nil; attempt++ {
		voter := s.config.Voters[attempt%len(s.config.Voters)]
		conn, err := (&wire.Dialer{Hosts: hosts, Secure: store.Secure, ClientID: SimulateCommand}).Dial(ctx,
			net.JoinHostPort(voter.Host, strconv.Itoa(voter.Port)))
		if err == nil {
			err = s.session(ctx, conn)
			conn.Close()
		}
		fmt.Println(err)
	}
	return nil
}

func (s *simulatedBroker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/facts":
		wait, _ := time.ParseDuration(r.FormValue("wait"))
		if r.FormValue("incarnation") == s.page.Incarnation.String() {
			_ = pause(r.Context(), wait) // A client that has left reads no response.
		}
		_ = json.NewEncoder(w).Encode(s.page)
	case r.URL.Path == nodeapi.TrafficPath:
		http.ServeFile(w, r, filepath.Join(s.flags["reports"], trafficFile+s.flags["node-id"]))
	case r.URL.Path != "/livez" && (r.URL.Path != "/readyz" || !s.unfenced.Load()):
		http.NotFound(w, r)
	}
}

// serveKafka sends an empty response to every request but DescribeLogDirs.
func (s *simulatedBroker) serveKafka(r *wire.Request) {
	response := r.Body.ResponseKind()
	if sizes, requested := response.(*kmsg.DescribeLogDirsResponse); requested {
		text, err := os.ReadFile(filepath.Join(s.flags["reports"], sizesFile+s.flags["node-id"]))
		if err != nil || json.Unmarshal(text, &sizes.Dirs) != nil {
			sizes.ErrorCode = kerr.KafkaStorageError.Code
		}
	}
	r.Reply(response)
}

// session registers and sends heartbeats until a request fails.
func (s *simulatedBroker) session(ctx context.Context, conn *wire.Conn) error {
	registration, err := s.registration(ctx, conn)
	if err != nil {
		return err
	}
	registered, err := registration.RequestWith(ctx, conn)
	if err == nil {
		err = kerr.ErrorForCode(registered.ErrorCode)
	}
	for err == nil {
		heartbeat := kmsg.NewPtrBrokerHeartbeatRequest()
		heartbeat.BrokerID, heartbeat.BrokerEpoch = registration.BrokerID, registered.BrokerEpoch
		heartbeat.CurrentMetadataOffset = 1 << 60
		var response *kmsg.BrokerHeartbeatResponse
		if response, err = heartbeat.RequestWith(ctx, conn); err == nil {
			s.unfenced.Store(!response.IsFenced)
			err = errors.Join(kerr.ErrorForCode(response.ErrorCode), pause(ctx, heartbeatInterval))
		}
	}
	return err
}

// registration claims the features that the voter supports.
func (s *simulatedBroker) registration(ctx context.Context, conn *wire.Conn) (*kmsg.BrokerRegistrationRequest, error) {
	query := kmsg.NewPtrApiVersionsRequest()
	query.ClientSoftwareName, query.ClientSoftwareVersion = SimulateCommand, "1"
	versions, err := query.RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	id, idErr := strconv.ParseInt(s.flags["node-id"], 10, 32)
	host, portText, addressErr := net.SplitHostPort(s.flags["advertised-internal"])
	port, portErr := strconv.ParseUint(portText, 10, 16)
	r := kmsg.NewPtrBrokerRegistrationRequest()
	r.BrokerID, r.ClusterID, r.IncarnationID = int32(id), s.config.ClusterID.String(), s.page.Incarnation
	r.PreviousBrokerEpoch, r.LogDirs = -1, [][16]byte{s.page.DirectoryID}
	for _, name := range []string{"EXTERNAL", "INTERNAL"} {
		r.Listeners = append(r.Listeners,
			kmsg.BrokerRegistrationRequestListener{Name: name, Host: host, Port: uint16(port)})
	}
	for _, f := range versions.SupportedFeatures {
		r.Features = append(r.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name, MinSupportedVersion: f.MinVersion, MaxSupportedVersion: f.MaxVersion,
		})
	}
	return r, errors.Join(idErr, addressErr, portErr)
}
