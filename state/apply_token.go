package state

import (
	"fmt"
	"maps"

	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// tokenTable is a transaction's copy-on-write view of the join tokens.
type tokenTable struct {
	batch  *pebble.Batch
	limit  int // maximum number of tokens
	all    map[[32]byte]token
	cloned bool // all is private to this transaction
}

func (t *tokenTable) create(op *statepb.CreateTokenOp) (Result, error) {
	hash, err := tokenHash(op.Hash)
	if err != nil {
		return Result{}, err
	}
	if _, known := t.all[hash]; known {
		return reject(api.CodeConflict, "this join token already exists; create another"), nil
	}
	if len(t.all) >= t.limit {
		if err := t.drop(t.firstToExpire()); err != nil {
			return Result{}, err
		}
	}
	return Result{}, t.write(hash, token{expiresAt: op.ExpiresAt, reusable: op.Reusable})
}

// firstToExpire returns the hash of the join token that expires first, which is evicted when the
// table is full. The lowest hash breaks ties.
func (t *tokenTable) firstToExpire() [32]byte {
	var out [32]byte
	first := true
	for hash, tok := range t.all {
		best := t.all[out]
		if first || tok.expiresAt < best.expiresAt ||
			tok.expiresAt == best.expiresAt && string(hash[:]) < string(out[:]) {
			out, first = hash, false
		}
	}
	return out
}

func (t *tokenTable) dropExpired(now int64) error {
	for hash, tok := range t.all {
		if now >= tok.expiresAt {
			if err := t.drop(hash); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *tokenTable) write(hash [32]byte, tok token) error {
	t.ensureCloned()
	t.all[hash] = tok
	value := marshal(&statepb.Token{ExpiresAt: tok.expiresAt, UsedBy: []byte(tok.usedBy), Reusable: tok.reusable})
	return t.batch.Set(layout.TokenKey(hash), value, nil)
}

func (t *tokenTable) drop(hash [32]byte) error {
	t.ensureCloned()
	delete(t.all, hash)
	return t.batch.Delete(layout.TokenKey(hash), nil)
}

func (t *tokenTable) ensureCloned() {
	if !t.cloned {
		t.all, t.cloned = maps.Clone(t.all), true
	}
}

func tokenHash(data []byte) ([32]byte, error) {
	if len(data) != 32 {
		return [32]byte{}, fmt.Errorf("join token hash has %d bytes, want 32", len(data))
	}
	return [32]byte(data), nil
}

// checkToken returns the reason why a token does not admit a peer, or nil.
func checkToken(tok token, known, member bool, id peer.ID, at int64) *api.Error {
	switch {
	case !known:
		return api.Errorf(api.CodeForbidden, "the join token is unknown, or was used or expired long ago; "+
			"create another with 'cluster-service token create'")
	case at >= tok.expiresAt:
		return api.Errorf(api.CodeForbidden, "the join token has expired; create another with 'cluster-service token create'")
	case tok.reusable, tok.usedBy == "":
		return nil
	case tok.usedBy == id && member:
		return nil // a retry after a lost response
	}
	return api.Errorf(api.CodeForbidden, "the join token was already used; create another with 'cluster-service token create'")
}
