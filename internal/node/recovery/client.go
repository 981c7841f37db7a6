package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/internal/wire/mtls"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Limits of a recovery.
const (
	MaxSurvivors = 1000
	// SnapshotTimeout bounds one download, on both sides.
	SnapshotTimeout  = 5 * time.Minute
	positionTimeout  = 5 * time.Second
	maxSnapshotBytes = 1 << 30
	maxPositionBytes = 64 << 10
	maxErrorBytes    = 256
)

// Client reads the metadata logs of survivors.
type Client struct {
	http             *http.Client
	scheme           string
	maxSnapshotBytes int64
}

// NewClient returns a client that resolves names through hosts, which may be nil, and then DNS. It uses mutual TLS
// unless certificates is nil.
func NewClient(hosts *wire.HostTable, certificates *mtls.Store) *Client {
	scheme, transport := "http", &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxPositionBytes,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return (&net.Dialer{Timeout: positionTimeout}).DialContext(ctx, network, hosts.Dial(address))
		},
	}
	if certificates != nil {
		scheme, transport.DialTLSContext = "https", certificates.Dial(transport.DialContext)
	}
	return &Client{maxSnapshotBytes: maxSnapshotBytes, scheme: scheme, http: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// Recover makes one attempt to compute the first image of a quorum whose only voter is node self. It changes nothing
// on any node, and fails unless all addresses respond.
func (c *Client) Recover(ctx context.Context, cluster ident.UUID, self ident.NodeID, addresses []string) (Plan, *metadata.Image, error) {
	survey := func() (Plan, error) {
		survivors, err := c.positions(ctx, addresses)
		if err != nil {
			return Plan{}, err
		}
		return NewPlan(cluster, self, survivors)
	}
	before, err := survey()
	if err != nil {
		return Plan{}, nil, err
	}
	source, err := c.snapshot(ctx, before.Source)
	if err != nil {
		return Plan{}, nil, fmt.Errorf("failed to download the metadata of %s: %w", before.Source.Address, err)
	}
	plan, err := survey()
	if err != nil {
		return Plan{}, nil, err
	}
	if !plan.SameLogs(before) {
		return Plan{}, nil, errors.New("a metadata log changed during the download")
	}
	image, err := plan.Image(source)
	return plan, image, err
}

// positions queries all addresses concurrently. Its error names each one that failed.
func (c *Client) positions(ctx context.Context, addresses []string) ([]Survivor, error) {
	ctx, cancel := context.WithTimeout(ctx, positionTimeout)
	defer cancel()
	survivors, errs := make([]Survivor, len(addresses)), make([]error, len(addresses))
	var requests sync.WaitGroup
	for i, address := range addresses {
		survivors[i].Address = address
		requests.Go(func() { survivors[i].Position, errs[i] = c.position(ctx, address) })
	}
	requests.Wait()
	var missing []string
	for i, err := range errs {
		if err != nil {
			missing = append(missing, fmt.Sprintf("%s (%v)", addresses[i], err))
		}
	}
	if len(missing) > 0 {
		return nil, fmt.Errorf("waiting for %d of %d nodes: %s", len(missing), len(addresses), strings.Join(missing, ", "))
	}
	return survivors, nil
}

func (c *Client) position(ctx context.Context, address string) (Position, error) {
	resp, err := c.get(ctx, address, PositionPath)
	if err != nil {
		return Position{}, err
	}
	defer resp.Body.Close()
	var p Position
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxPositionBytes)).Decode(&p); err != nil {
		return Position{}, fmt.Errorf("invalid position: %w", err)
	}
	return p, nil
}

// snapshot verifies the checksums and the framing of a snapshot while it downloads it.
func (c *Client) snapshot(ctx context.Context, source Survivor) (*metadata.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, SnapshotTimeout)
	defer cancel()
	resp, err := c.get(ctx, source.Address, SnapshotPath)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	// It ends before the log does if the log ends in an open transaction.
	id, ok := metadata.ParseSnapshotName(resp.Header.Get(SnapshotHeader))
	if !ok || id.EndOffset > source.LogEnd.Offset || id.Epoch > source.LogEnd.Epoch {
		return nil, fmt.Errorf("snapshot %.64q is not part of a log that ends at offset %d in epoch %d", resp.Header.Get(SnapshotHeader), source.LogEnd.Offset, source.LogEnd.Epoch)
	}
	reader := metadata.NewSnapshotReader(id)
	size, err := io.Copy(snapshotWriter{reader}, io.LimitReader(resp.Body, c.maxSnapshotBytes+1))
	if err != nil {
		return nil, err
	}
	if size > c.maxSnapshotBytes {
		return nil, fmt.Errorf("the snapshot exceeds the limit of %d bytes", c.maxSnapshotBytes)
	}
	image, _, err := reader.Finish()
	return image, err
}

type snapshotWriter struct{ reader *metadata.SnapshotReader }

func (w snapshotWriter) Write(b []byte) (int, error) { return len(b), w.reader.Append(b) }

func (c *Client) get(ctx context.Context, address, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.scheme+"://"+address+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.http.Do(req)
	if err != nil || resp.StatusCode == http.StatusOK {
		return resp, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, errors.New("its metadata log is not open, or its version cannot serve a recovery; check its /readyz and its image")
	}
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	return nil, fmt.Errorf("status %d: %q", resp.StatusCode, strings.TrimSpace(string(reason)))
}
