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

// Identity is a peer's ID and private key.
type Identity struct {
	ID  peer.ID
	Key crypto.PrivKey
}

type identityJSON struct {
	ID         string `json:"id"`
	PrivateKey string `json:"private_key"` // base64 of the protobuf form, as in IPFS Cluster
}

// NewIdentity generates an Ed25519 identity.
func NewIdentity() (Identity, error) {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return Identity{}, fmt.Errorf("generate the peer's key: %w", err)
	}
	id, err := peer.IDFromPrivateKey(key)
	return Identity{ID: id, Key: key}, err
}

// LoadIdentity reads identity.json. The error is os.ErrNotExist if there is none yet.
func LoadIdentity(dir string) (Identity, error) {
	path := filepath.Join(dir, identityFile)
	var stored identityJSON
	if err := ReadJSON(path, &stored); err != nil {
		return Identity{}, unusable(path, err)
	}
	raw, err := base64.StdEncoding.DecodeString(stored.PrivateKey)
	if err != nil {
		return Identity{}, unusable(path, fmt.Errorf("private_key is not base64: %w", err))
	}
	key, err := crypto.UnmarshalPrivateKey(raw)
	if err != nil {
		return Identity{}, unusable(path, fmt.Errorf("private_key: %w", err))
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return Identity{}, unusable(path, err)
	}
	if stored.ID != id.String() {
		return Identity{}, unusable(path, fmt.Errorf("id %q does not match private_key (%s)", stored.ID, id))
	}
	if err := checkKeyPair(key); err != nil {
		return Identity{}, unusable(path, err)
	}
	return Identity{ID: id, Key: key}, nil
}

// checkKeyPair verifies the private half of a key; the ID covers only the public half.
func checkKeyPair(key crypto.PrivKey) error {
	text := []byte("peer")
	signature, err := key.Sign(text)
	if err != nil {
		return fmt.Errorf("private_key: %w", err)
	}
	if ok, err := key.GetPublic().Verify(text, signature); err != nil || !ok {
		return errors.Join(errors.New("private_key: the private and public halves do not match"), err)
	}
	return nil
}

// Save writes identity.json, readable only by its owner.
func (i Identity) Save(dir string) error {
	raw, err := crypto.MarshalPrivateKey(i.Key)
	if err != nil {
		return fmt.Errorf("encode the peer's key: %w", err)
	}
	return WriteJSON(filepath.Join(dir, identityFile),
		identityJSON{ID: i.ID.String(), PrivateKey: base64.StdEncoding.EncodeToString(raw)})
}
