package lifecycle

import (
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// certificateDelay holds back a new address of a TLS listener. The certificate for it arrives at the same time, and the
// node needs up to a second to load it. Clients treat a certificate without the right name as a fatal error.
const certificateDelay = 2 * time.Second

var errNoAddress = errors.New("the file is empty; check that the operator is running")

// addressFile follows the file with a listener's advertised address. It is safe for concurrent use.
type addressFile struct {
	path  string
	delay time.Duration

	mu            sync.Mutex
	started       bool
	applied, seen string
	seenAt        time.Time
}

func newAddressFile(l config.ClientListener) *addressFile {
	f := &addressFile{path: l.AdvertisedFile}
	if l.SecurityProtocol == config.SSL || l.SecurityProtocol == config.SASLSSL {
		f.delay = certificateDelay
	}
	return f
}

// read returns the address in effect. It returns no host and no error while the address is pending.
func (f *addressFile) read(now time.Time) (host string, port uint16, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	content, err := os.ReadFile(f.path)
	if err != nil && f.applied == "" {
		return "", 0, err
	}
	if text := strings.TrimSpace(string(content)); err == nil && text != f.seen {
		f.seen, f.seenAt = text, now
	}
	if !f.started || now.Sub(f.seenAt) >= f.delay {
		f.applied, f.started = f.seen, true
	}
	switch f.applied {
	case "":
		return "", 0, errNoAddress
	case nodeapi.AddressPending:
		return "", 0, nil
	}
	return config.SplitAdvertised(f.applied)
}
