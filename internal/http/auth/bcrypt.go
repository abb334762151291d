package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"regexp"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/holdfast-ipfs/holdfast/api"
)

// hashPrefix matches the start of a bcrypt hash. Package config validates the rest.
var hashPrefix = regexp.MustCompile(`^\$2[aby]\$\d\d\$`)

func isHash(stored string) bool { return hashPrefix.MatchString(stored) }

// hashQueueTimeout is how long a login waits for its turn to have a bcrypt hash computed.
const hashQueueTimeout = 10 * time.Second

// verifier checks passwords against bcrypt hashes. It computes one hash at a time, so that logins
// cannot use up the CPUs, and remembers the results.
type verifier struct {
	compare func(hash, password []byte) error
	salt    string
	busy    chan struct{} // held while a hash is computed

	mu      sync.Mutex
	results map[[32]byte]bool // by salted digest of hash and password
}

func newVerifier() *verifier {
	return &verifier{compare: bcrypt.CompareHashAndPassword, salt: rand.Text(), busy: make(chan struct{}, 1), results: map[[32]byte]bool{}}
}

func (v *verifier) verify(ctx context.Context, hash, password string) (bool, error) {
	key := sha256.Sum256([]byte(v.salt + hash + "\x00" + password))
	if match, known := v.recall(key); known {
		return match, nil
	}
	ctx, cancel := context.WithTimeout(ctx, hashQueueTimeout)
	defer cancel()
	select {
	case v.busy <- struct{}{}:
		defer func() { <-v.busy }()
	case <-ctx.Done():
		return false, api.Errorf(api.CodeUnavailable, "this peer is busy checking other passwords; try again, or use an API token")
	}
	match, known := v.recall(key)
	if !known {
		match = v.compare([]byte(hash), []byte(password)) == nil
		v.remember(key, match)
	}
	return match, nil
}

func (v *verifier) recall(key [32]byte) (match, known bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	match, known = v.results[key]
	return match, known
}

// remember stores a result. If the cache is full, wrong passwords go first.
func (v *verifier) remember(key [32]byte, match bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.results) >= maxCredentials {
		maps.DeleteFunc(v.results, func(_ [32]byte, match bool) bool { return !match })
	}
	if len(v.results) >= maxCredentials {
		clear(v.results)
	}
	v.results[key] = match
}
