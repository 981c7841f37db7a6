package access

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/metadata"
)

// MaxOverlap is the longest time for which a replaced password stays valid.
const MaxOverlap = 30 * 24 * time.Hour

// overlapTag is the tagged field of an upsertion that has an Overlap as JSON. It is far above Kafka's tags.
const overlapTag = 18531

// Overlap extends an upsertion so that it keeps 1 of the stored passwords valid for a while.
//
// A SCRAM server sends the salt before the client proves anything, so both passwords must have the same salt and
// iteration count. The server then checks the proof against each. An upsertion without an Overlap revokes both. One
// with an Overlap and no salted password keeps the current password, and changes only the overlap.
type Overlap struct {
	// AtMs is the Unix time of the rotation.
	AtMs int64 `json:"atMs"`
	// StoredKey selects the password that stays valid before UntilMs. If it is empty, none does.
	StoredKey []byte `json:"storedKey,omitempty"`
	UntilMs   int64  `json:"untilMs,omitempty"`
}

// AddTo adds the overlap to an upsertion.
func (o Overlap) AddTo(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) {
	encoded, _ := json.Marshal(o) // Numbers and bytes always encode.
	u.UnknownTags.Set(overlapTag, encoded)
}

// OverlapOf returns nil for an upsertion without an overlap.
func OverlapOf(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (o *Overlap, err error) {
	u.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == overlapTag && json.Unmarshal(value, &o) != nil {
			o, err = nil, errors.New("the overlap is malformed") // The decoder's error could quote a key.
		}
	})
	return o, err
}

// Apply is DeriveCredential for an upsertion with the overlap.
func (o Overlap) Apply(image *metadata.Image, u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (*metadata.UserScramCredentialRecord, error) {
	stored, exists := image.ScramCredential(u.Mechanism, u.Name)
	if !exists || !bytes.Equal(stored.Salt, u.Salt) || stored.Iterations != u.Iterations {
		return nil, errors.New("an overlap needs the salt and the iteration count of the stored credential")
	}
	next := new(*stored)
	if len(u.SaltedPassword) > 0 {
		var err error
		if next, err = DeriveCredential(u); err != nil {
			return nil, err
		}
	}
	next.Rotation = &metadata.ScramRotation{AtMs: o.AtMs}
	if len(o.StoredKey) == 0 {
		return next, nil
	}
	if o.AtMs < 0 || o.UntilMs <= o.AtMs || o.UntilMs-o.AtMs > MaxOverlap.Milliseconds() {
		return nil, fmt.Errorf("an overlap must last between 1ms and %s", MaxOverlap)
	}
	for _, kept := range StoredPasswords(stored) {
		if bytes.Equal(kept.StoredKey, o.StoredKey) {
			next.Rotation.StoredKey, next.Rotation.ServerKey, next.Rotation.UntilMs = kept.StoredKey, kept.ServerKey, o.UntilMs
			return next, nil
		}
	}
	return nil, errors.New("the password that the overlap keeps is not stored")
}

// Overlaps reports whether a credential has the keys of a previous password, which may have expired. c may be nil.
func Overlaps(c *metadata.UserScramCredentialRecord) bool {
	return c != nil && c.Rotation != nil && len(c.Rotation.StoredKey) > 0
}

// StoredPasswords returns the credential, followed by an equivalent one for its previous password if it Overlaps.
func StoredPasswords(c *metadata.UserScramCredentialRecord) []*metadata.UserScramCredentialRecord {
	if !Overlaps(c) {
		return []*metadata.UserScramCredentialRecord{c}
	}
	previous := *c
	previous.StoredKey, previous.ServerKey, previous.Rotation = c.Rotation.StoredKey, c.Rotation.ServerKey, nil
	return []*metadata.UserScramCredentialRecord{c, &previous}
}

// ValidPasswords is StoredPasswords without an expired one.
func ValidPasswords(c *metadata.UserScramCredentialRecord, now time.Time) []*metadata.UserScramCredentialRecord {
	all := StoredPasswords(c)
	if len(all) > 1 && now.UnixMilli() >= c.Rotation.UntilMs {
		return all[:1]
	}
	return all
}

// shortensOverlap reports whether a previous password ends earlier in a later version of a credential.
func shortensOverlap(old, later *metadata.UserScramCredentialRecord) bool {
	return Overlaps(old) &&
		(!Overlaps(later) || later.Rotation.UntilMs < old.Rotation.UntilMs || !bytes.Equal(later.Rotation.StoredKey, old.Rotation.StoredKey))
}
