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
	// Changed is called when Keys has another current key.
	Changed func(current []byte)

	stored atomic.Int64
}

func (s *Secrets) store() records.Store[rotation] {
	return records.Kind[rotation]{Name: SecretKind, Limit: 1}.In(s.Records).Audited("secret_rotate")
}

// latest returns the last rotation and the keys after it. They are this peer's own keys if the pinset has
// none, or only older ones, as it has while a new peer replays the log.
func (s *Secrets) latest() (records.Entry[rotation], [][]byte, error) {
	own := s.Keys.All()
	entry, secret, err := s.store().Secret(records.ClusterWide, secretName)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return records.Entry[rotation]{Name: secretName}, own, nil
	case err != nil:
		return entry, own, fmt.Errorf("read the cluster secret: %w", err)
	}
	keys := slices.Collect(slices.Chunk([]byte(secret), keyBytes))
	if len(secret)%keyBytes != 0 || indexOf(keys, own[len(own)-1]) < 0 {
		return entry, own, nil
	}
	return entry, keys, nil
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

// Rotations returns how many rotations this peer has stored in its data directory.
func (s *Secrets) Rotations() int { return int(s.stored.Load()) }

// Run uses and stores each new secret, until ctx is done.
func (s *Secrets) Run(ctx context.Context) {
	for range s.store().Changes(ctx, saveRetry) {
		worker.Report(ctx, s.adopt())
	}
}

// adopt uses the keys before it stores them, so that a full disk does not keep a leaked secret valid.
func (s *Secrets) adopt() error {
	_, keys, err := s.latest()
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
	s.stored.Store(int64(last))
	return nil
}

// Fingerprint identifies a random key without revealing it.
func Fingerprint(key []byte) string {
	sum := sha256.Sum256(append([]byte("holdfast key fingerprint\x00"), key...))
	return hex.EncodeToString(sum[:8])
}
