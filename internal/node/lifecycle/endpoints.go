package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// addressTimeout limits how long a starting broker waits for the addresses of its listeners. Without the wait it
	// could become the leader of partitions that the clients of those listeners cannot reach.
	addressTimeout = 2 * time.Minute
	// addressPollInterval is the interval between reads of the address files.
	addressPollInterval = time.Second
	// laneAmend keeps amendments from delaying heartbeats.
	laneAmend = "amend-registration"
)

// endpoints returns what the broker can advertise now. The error explains each omitted listener, unless the operator has
// declared its address pending.
func (l *Session) endpoints() ([]metadata.Endpoint, error) {
	var endpoints []metadata.Endpoint
	var errs []error
	internal := config.ClientListener{Name: string(wire.Internal), Advertised: l.cfg.AdvertisedInternal}
	for _, listener := range append(slices.Clip(l.cfg.ClientListeners), internal) {
		host, port, err := config.SplitAddress(listener.Advertised)
		if file := l.addressFiles[listener.Name]; file != nil {
			if host, port, err = file.read(time.Now()); err == nil && host == "" {
				continue
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("listener %s has no advertised address: %w", listener.Name, err))
			continue
		}
		endpoints = append(endpoints, metadata.Endpoint{Name: listener.Name, Host: host, Port: port, SecurityProtocol: int16(listener.SecurityProtocol)})
	}
	return endpoints, errors.Join(errs...)
}

// addressFilesOf returns the address files by listener name.
func addressFilesOf(listeners []config.ClientListener) map[string]*addressFile {
	files := map[string]*addressFile{}
	for _, l := range listeners {
		if l.AdvertisedFile != "" {
			files[l.Name] = newAddressFile(l)
		}
	}
	return files
}

// followAddresses amends the broker's registration whenever it differs from the address files, until ctx ends. An
// amendment keeps the broker epoch, the leaderships and all connections (KAFKA-16952).
func (l *Session) followAddresses(ctx context.Context) {
	if len(l.addressFiles) == 0 {
		return
	}
	ticker := time.NewTicker(addressPollInterval)
	defer ticker.Stop()
	var logged string
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if err := l.amend(ctx); err == nil {
			logged = ""
		} else if err.Error() != logged && ctx.Err() == nil {
			logged = err.Error()
			l.logger.Warn("failed to advertise a listener; retrying", "error", err)
		}
	}
}

// amend compares with the committed registration, so it also repairs an amendment that was lost or overtaken.
func (l *Session) amend(ctx context.Context) error {
	l.mu.Lock()
	registered, running := l.advertised, l.caughtUp && !l.stopping && l.brokerEpoch >= 0
	l.mu.Unlock()
	if !running || l.dir.Offline() != nil { // A registration would report the directory as online.
		return nil
	}
	wanted, omitted := l.endpoints()
	if maps.Equal(addressesOf(wanted), addressesOf(registered)) {
		return omitted
	}
	if _, err := l.register(ctx, laneAmend, wanted); err != nil {
		return err
	}
	l.logger.Info("advertised listeners changed", "listeners", addressesOf(wanted))
	return omitted
}

// addressesOf returns host:port by listener name.
func addressesOf(endpoints []metadata.Endpoint) map[string]string {
	addresses := map[string]string{}
	for _, e := range endpoints {
		addresses[e.Name] = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	}
	return addresses
}
