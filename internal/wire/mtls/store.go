package mtls

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/identity"
)

// ErrNotLoaded means that a Store has not had valid files yet.
var ErrNotLoaded = errors.New("no certificate is loaded")

// Store holds the certificate, key and CAs of one identity. It is safe for concurrent use.
type Store struct {
	holder  identity.Identity
	now     func() time.Time
	current atomic.Pointer[material]

	mu       sync.Mutex // serializes updates
	rejected error      // why the last update failed
}

// NewStore returns an empty Store for the certificates of holder. now is the wall clock, usually time.Now.
func NewStore(holder identity.Identity, now func() time.Time) *Store {
	return &Store{holder: holder, now: now}
}

// Scope is the ReplicaSet whose certificates the Store accepts.
func (s *Store) Scope() identity.Scope { return s.holder.Scope }

// Set replaces the Store's content with files, such as the data of a Secret, and reports whether it changed. The caller
// must not modify the slices afterwards.
//
// Set keeps the previous content and returns an error if the files are malformed or belong to another identity. It
// does the same if the new certificate does not verify against the new CAs while the previous one still verifies.
func (s *Store) Set(files map[string][]byte) (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.rejected = s.set(files)
	return changed, s.rejected
}

// Load is Set with the files of a directory.
func (s *Store) Load(dir string) (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	files, err := readDir(dir)
	if err == nil {
		changed, err = s.set(files)
	}
	s.rejected = err
	return changed, err
}

func (s *Store) set(files map[string][]byte) (bool, error) {
	previous := s.current.Load()
	if previous != nil && maps.EqualFunc(previous.files, files, bytes.Equal) {
		return false, nil
	}
	next, err := parseMaterial(files)
	if err != nil {
		return false, err
	}
	if next.identity != s.holder {
		return false, fmt.Errorf("%s has the identity %s; it must have %s", CertificateFile, next.identity, s.holder)
	}
	now := s.now()
	if err := next.check(now); err != nil && previous != nil && previous.check(now) == nil {
		return false, err
	}
	s.current.Store(next)
	return true, nil
}

// Check returns nil if the Store has a certificate that currently verifies against its own CAs.
func (s *Store) Check() error {
	m, err := s.material()
	if err != nil {
		return err
	}
	return m.check(s.now())
}

func (s *Store) material() (*material, error) {
	if m := s.current.Load(); m != nil {
		return m, nil
	}
	if err := s.lastRejection(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotLoaded, err)
	}
	return nil, ErrNotLoaded
}

func (s *Store) lastRejection() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rejected
}
