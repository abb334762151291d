package datadir

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Identity is the key of a peer in its cluster.
type Identity struct {
	ID  peer.ID
	Key crypto.PrivKey
}

type identityJSON struct {
	ID         string `json:"id"`
	PrivateKey string `json:"private_key"` // base64 of the protobuf form, as the incumbent's
}

// NewIdentity makes a new Ed25519 key.
func NewIdentity() (Identity, error) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return Identity{}, fmt.Errorf("generate the peer's key: %w", err)
	}
	id, err := peer.IDFromPrivateKey(key)
	return Identity{ID: id, Key: key}, err
}

// LoadIdentity reads a peer's key; os.ErrNotExist if there is none yet.
func LoadIdentity(dir string) (Identity, error) {
	path := filepath.Join(dir, identityFile)
	var stored identityJSON
	if err := ReadJSON(path, &stored); err != nil {
		return Identity{}, damaged(path, err)
	}
	raw, err := base64.StdEncoding.DecodeString(stored.PrivateKey)
	if err != nil {
		return Identity{}, damaged(path, fmt.Errorf("private_key is not base64: %w", err))
	}
	key, err := crypto.UnmarshalPrivateKey(raw)
	if err != nil {
		return Identity{}, damaged(path, fmt.Errorf("private_key: %w", err))
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return Identity{}, damaged(path, err)
	}
	if stored.ID != id.String() {
		return Identity{}, damaged(path, fmt.Errorf("the id %q is not that of the private_key (%s)", stored.ID, id))
	}
	if err := signs(key); err != nil {
		return Identity{}, damaged(path, err)
	}
	return Identity{ID: id, Key: key}, nil
}

// signs checks that both halves of a key belong together: the ID is made from the
// public one alone.
func signs(key crypto.PrivKey) error {
	text := []byte("peer")
	signature, err := key.Sign(text)
	if err != nil {
		return fmt.Errorf("private_key: %w", err)
	}
	if ok, err := key.GetPublic().Verify(text, signature); err != nil || !ok {
		return errors.Join(errors.New("private_key: its two halves do not belong together"), err)
	}
	return nil
}

// Save writes the key, readable by its owner only.
func (i Identity) Save(dir string) error {
	raw, err := crypto.MarshalPrivateKey(i.Key)
	if err != nil {
		return fmt.Errorf("encode the peer's key: %w", err)
	}
	return WriteJSON(filepath.Join(dir, identityFile),
		identityJSON{ID: i.ID.String(), PrivateKey: base64.StdEncoding.EncodeToString(raw)})
}
