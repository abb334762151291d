package join

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// SecretKind is the kind of the record that a rotation writes. The record's secret is every key that the
// cluster has had, oldest first.
const SecretKind = "cluster_secret"

const (
	secretName = "current"
	keyBytes   = 32
	// saveRetry is the delay before a peer tries again to store a secret.
	saveRetry = 10 * time.Second
)

// rotation is the record's value. Its JSON is permanent.
type rotation struct {
	At         time.Time `json:"at"`
	Request    []byte    `json:"request,omitempty"`    // identifies a retry
	Credential []byte    `json:"credential,omitempty"` // SHA-256 of the deployment's join credential, if there is one
}

// Secrets keeps a peer's cluster secret equal to the one in the pinset.
type Secrets struct {
	Records    records.Table
	Keys       *swarm.Keyring
	Membership *Membership
	// CatchUp returns when Records has every write that was acknowledged before the call.
	CatchUp func(context.Context) error
	// Changed is called when Keys has another current key.
	Changed func(current []byte)

	stored atomic.Pointer[[][]byte] // the keys in the data directory
}

func (s *Secrets) store() records.Store[rotation] {
	return records.Kind[rotation]{Name: SecretKind, Limit: 1}.In(s.Records).Audited("secret_rotate")
}

// recorded returns the last rotation in the pinset, and the keys after it. There are none before the first.
func (s *Secrets) recorded() (records.Entry[rotation], [][]byte, error) {
	entry, secret, err := s.store().Secret(records.ClusterWide, secretName)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return records.Entry[rotation]{Name: secretName}, nil, nil
	case err != nil:
		return entry, nil, fmt.Errorf("read the cluster secret: %w", err)
	case len(secret)%keyBytes != 0:
		return entry, nil, nil
	}
	return entry, slices.Collect(slices.Chunk([]byte(secret), keyBytes)), nil
}

// latest returns the last rotation and the keys after it. They are this peer's own keys if the pinset lacks its
// current one, as it does while a new peer replays the log.
func (s *Secrets) latest() (records.Entry[rotation], [][]byte, error) {
	own := s.Keys.All()
	entry, keys, err := s.recorded()
	if indexOf(keys, own[len(own)-1]) < 0 {
		return entry, own, err
	}
	return entry, withRetired(keys, own), nil
}

// confirmed is latest, except that it follows a cluster that was rolled back past this peer's key and has rotated
// since. The pinset must first prove to be current, because it could be the one that was rolled back.
func (s *Secrets) confirmed(ctx context.Context) (records.Entry[rotation], [][]byte, error) {
	own := s.Keys.All()
	if _, keys, _ := s.recorded(); forked(own, keys) { // latest reports the error
		ctx, cancel := context.WithTimeout(ctx, saveRetry)
		defer cancel()
		if err := s.CatchUp(ctx); err != nil {
			return records.Entry[rotation]{}, own, fmt.Errorf("this peer's cluster secret differs from the one in its pinset; ask the leader: %w", err)
		}
		if entry, keys, _ := s.recorded(); forked(own, keys) {
			return entry, withRetired(keys, own), nil
		}
	}
	return s.latest()
}

// forked reports whether two keyrings have a common key, but each lacks the current one of the other.
func forked(a, b [][]byte) bool {
	return slices.ContainsFunc(a, func(key []byte) bool { return indexOf(b, key) >= 0 }) &&
		indexOf(a, b[len(b)-1]) < 0 && indexOf(b, a[len(a)-1]) < 0
}

// withRetired adds to keys, as retired ones, those of own that they lack. A member that is down may have no other.
func withRetired(keys, own [][]byte) [][]byte {
	lacking := slices.DeleteFunc(slices.Clone(own), func(key []byte) bool { return indexOf(keys, key) >= 0 })
	return slices.Insert(keys, len(keys)-1, lacking...)
}

func indexOf(keys [][]byte, key []byte) int {
	return slices.IndexFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// Current returns the cluster secret, which Run may not have put to use yet.
func (s *Secrets) Current() []byte {
	_, keys, _ := s.latest() // Run reports the error
	return keys[len(keys)-1]
}

// First returns the secret with which the cluster was created.
func (s *Secrets) First() []byte {
	_, keys, _ := s.latest() // Run reports the error
	return keys[0]
}

// Stored returns how many rotations this peer has stored in its data directory, and the reportedID of the secret there.
func (s *Secrets) Stored() (rotations int, id string) {
	keys := s.stored.Load()
	if keys == nil {
		return 0, ""
	}
	last := len(*keys) - 1
	return last, reportedID((*keys)[last])
}

// reportedID identifies a secret in reports. It is not the Fingerprint, which is part of join credentials.
func reportedID(key []byte) string { return Fingerprint(append([]byte("report "), key...)) }

// Run uses and stores each new secret, until ctx is done.
func (s *Secrets) Run(ctx context.Context) {
	for range s.store().Changes(ctx, saveRetry) {
		worker.Report(ctx, s.adopt(ctx))
	}
}

// adopt uses the keys before it stores them, so that a full disk does not keep a leaked secret valid.
func (s *Secrets) adopt(ctx context.Context) error {
	_, keys, err := s.confirmed(ctx)
	if err != nil {
		return err
	}
	before, last := s.Keys.Current(), len(keys)-1
	if s.Keys.Set(keys); !bytes.Equal(before, keys[last]) {
		s.Changed(keys[last])
	}
	err = s.Membership.update(func(info *datadir.ClusterInfo) bool {
		changed := !slices.EqualFunc(info.Keys(), keys, bytes.Equal)
		info.Retired, info.Secret = keys[:last], keys[last]
		return changed
	})
	if err != nil {
		return fmt.Errorf("store the cluster secret: %w", err)
	}
	s.stored.Store(&keys)
	return nil
}

// Fingerprint identifies a random key without revealing it.
func Fingerprint(key []byte) string {
	sum := sha256.Sum256(append([]byte("holdfast key fingerprint\x00"), key...))
	return hex.EncodeToString(sum[:8])
}
