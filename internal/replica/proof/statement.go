package proof

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/record"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Statement is a peer's signed claim to have read the blocks that a nonce selected.
type Statement struct {
	Cid    api.Cid     `json:"cid"`
	Mode   api.PinMode `json:"mode"`
	Nonce  string      `json:"nonce"`
	Digest []byte      `json:"digest"`
	At     time.Time   `json:"at"`               // the signer's clock
	Blocks uint64      `json:"blocks,omitempty"` // number of blocks in the entire pin, counted when it was fetched
	Bytes  uint64      `json:"bytes,omitempty"`
}

// Domain implements record.Record. It separates these signatures from other uses of the key.
func (s *Statement) Domain() string { return "holdfast-proof" }

// Codec implements record.Record.
func (s *Statement) Codec() []byte { return []byte("/holdfast/proof/1") }

// MarshalRecord implements record.Record.
func (s *Statement) MarshalRecord() ([]byte, error) { return json.Marshal(s) }

// UnmarshalRecord implements record.Record.
func (s *Statement) UnmarshalRecord(data []byte) error { return json.Unmarshal(data, s) }

// Sign sets the statement's digest from blocks and returns the signed envelope.
func Sign(key crypto.PrivKey, s Statement, blocks []api.ProofBlock) ([]byte, error) {
	by, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("sign a proof: %w", err)
	}
	s.Digest = digest(s.Nonce, by, blocks)
	envelope, err := record.Seal(&s, key)
	if err != nil {
		return nil, fmt.Errorf("sign a proof: %w", err)
	}
	return envelope.Marshal()
}

// openStatement verifies a signed statement and returns it with its signer.
func openStatement(signed []byte) (by peer.ID, s Statement, err error) {
	envelope, err := record.ConsumeTypedEnvelope(signed, &s)
	if err != nil {
		return "", s, api.Errorf(api.CodeInvalid, "the storage proof has an invalid signature: %w", err)
	}
	if by, err = peer.IDFromPublicKey(envelope.PublicKey); err != nil {
		return "", s, api.Errorf(api.CodeInvalid, "the storage proof has an invalid public key: %w", err)
	}
	return by, s, nil
}

// ModeOf returns the pin mode of a signed statement, or "" if the statement is invalid.
func ModeOf(signed []byte) api.PinMode {
	_, s, err := openStatement(signed)
	if mode, unknown := api.ParsePinMode(string(s.Mode)); err != nil || unknown != nil || mode != s.Mode {
		return ""
	}
	return s.Mode
}
