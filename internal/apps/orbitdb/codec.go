package orbitdb

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/fxamacker/cbor/v2"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/multiformats/go-multibase"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// hash is the SHA-256 of a block, which is all that varies between OrbitDB's CIDs.
type hash [sha256.Size]byte

// hashOf returns the hash in a CID that uses sha2-256.
func hashOf(c cid.Cid) (h hash) {
	key := c.KeyString()
	copy(h[:], key[len(key)-len(h):])
	return h
}

// maxCidText is longer than any CID that OrbitDB writes. Decoding base58 takes quadratic time.
const maxCidText = 100

func parseHash(text string) (hash, error) {
	if len(text) <= maxCidText {
		if c, err := cid.Decode(text); err == nil && api.IsOrbitDBCid(api.NewCid(c)) {
			return hashOf(c), nil
		}
	}
	return hash{}, fmt.Errorf("%.100q is not a dag-cbor CID with sha2-256", text)
}

func parseHashes(texts []string) (out []hash, err error) {
	out = make([]hash, len(texts))
	for i, text := range texts {
		if out[i], err = parseHash(text); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (h hash) cid(codec uint64) cid.Cid {
	return cid.NewCidV1(codec, append([]byte{multihash.SHA2_256, sha256.Size}, h[:]...))
}

// String returns the block's CID as OrbitDB writes it.
func (h hash) String() string {
	return h.cid(cid.DagCBOR).Encode(multibase.MustNewEncoder(multibase.Base58BTC))
}

func (h hash) address() string { return "/orbitdb/" + h.String() }

func (h hash) compare(other hash) int { return bytes.Compare(h[:], other[:]) }

// The options are constant and valid, so creating the modes cannot fail.
var (
	encoder, _ = cbor.EncOptions{Sort: cbor.SortLengthFirst, NilContainers: cbor.NilContainerAsEmpty}.EncMode()
	decoder, _ = cbor.DecOptions{DupMapKey: cbor.DupMapKeyEnforcedAPF, IndefLength: cbor.IndefLengthForbidden,
		FieldNameMatching: cbor.FieldNameMatchingCaseSensitive, MaxNestedLevels: 1024, MaxArrayElements: 1 << 21, MaxMapPairs: 1 << 20}.DecMode()
)

// manifest names a database. Its CID is the database's address.
type manifest struct {
	Name             string `cbor:"name"`
	Type             string `cbor:"type"`
	AccessController string `cbor:"accessController"`
}

func decodeManifest(data []byte) (m manifest, err error) {
	if err = decoder.Unmarshal(data, &m); err == nil && (m.Name == "" || m.Type == "" || m.AccessController == "") {
		err = errors.New("it lacks name, type or accessController")
	}
	return m, err
}

// decodeWriters returns the identity IDs in the block of an access controller of the type ipfs.
func decodeWriters(data []byte) ([]string, error) {
	var controller struct {
		Type  string   `cbor:"type"`
		Write []string `cbor:"write"`
	}
	err := decoder.Unmarshal(data, &controller)
	if err == nil && (controller.Type != "ipfs" || controller.Write == nil) {
		err = errors.New("it lacks the type ipfs or the list of writers")
	}
	return controller.Write, err
}

// identity binds the ID that access controllers list to the key that signs entries.
type identity struct {
	ID         string `cbor:"id"`
	Type       string `cbor:"type"`
	PublicKey  string `cbor:"publicKey"`
	Signatures struct {
		ID        string `cbor:"id"`
		PublicKey string `cbor:"publicKey"`
	} `cbor:"signatures"`
}

func decodeIdentity(data []byte) (id identity, err error) {
	if err = decoder.Unmarshal(data, &id); err == nil && (id.ID == "" || id.Type == "" || id.PublicKey == "") {
		err = errors.New("it lacks id, type or publicKey")
	}
	return id, err
}

// signaturesHold reports whether the two keys of an identity of the type publickey have signed each other.
func (id identity) signaturesHold() bool {
	return verify(id.PublicKey, id.Signatures.ID, []byte(id.ID)) &&
		verify(id.ID, id.Signatures.PublicKey, []byte(id.PublicKey+id.Signatures.ID))
}

// signedFields is the part of an entry that its signature covers.
type signedFields struct {
	Address string          `cbor:"id"`
	Payload cbor.RawMessage `cbor:"payload"`
	Next    []string        `cbor:"next"` // the heads when the entry was written
	Refs    []string        `cbor:"refs"` // earlier ancestors
	Clock   cbor.RawMessage `cbor:"clock"`
	Version uint64          `cbor:"v"`
}

// entry is one operation of a log.
type entry struct {
	signedFields
	Key       string `cbor:"key"`
	Identity  string `cbor:"identity"`
	Signature string `cbor:"sig"`

	next, refs []hash
	writer     hash // of the identity
}

var errEncrypted = errors.New("it is a byte string, as in a log with replication encryption")

func decodeEntry(data []byte) (e entry, err error) {
	const majorTypeBytes, version = 2, 2
	if len(data) > 0 && data[0]>>5 == majorTypeBytes {
		return e, errEncrypted
	}
	switch err = decoder.Unmarshal(data, &e); {
	case err != nil:
		return e, err
	case e.Address == "" || e.Payload == nil || e.Next == nil || e.Refs == nil || e.Clock == nil:
		return e, errors.New("it lacks id, payload, next, refs or clock")
	case e.Version != version:
		return e, fmt.Errorf("it has version %d, and only %d is supported", e.Version, version)
	}
	if e.next, err = parseHashes(e.Next); err != nil {
		return e, err
	}
	if e.refs, err = parseHashes(e.Refs); err != nil {
		return e, err
	}
	e.writer, err = parseHash(e.Identity)
	return e, err
}

func (e entry) signatureHolds() bool {
	signed, err := encoder.Marshal(e.signedFields)
	return err == nil && verify(e.Key, e.Signature, signed)
}

// grants returns the identity IDs that an entry of an access controller's log permits to write.
func (e entry) grants() []string {
	var op struct {
		Op    string   `cbor:"op"`
		Key   string   `cbor:"key"`
		Value []string `cbor:"value"`
	}
	if decoder.Unmarshal(e.Payload, &op) != nil || op.Op != "PUT" || op.Key != "write" && op.Key != "admin" {
		return nil
	}
	return op.Value
}

// verify checks a secp256k1 signature. The key and the signature are in hex.
func verify(keyHex, signatureHex string, message []byte) bool {
	raw, keyErr := hex.DecodeString(keyHex)
	signature, err := hex.DecodeString(signatureHex)
	if keyErr != nil || err != nil {
		return false
	}
	key, err := crypto.UnmarshalSecp256k1PublicKey(raw)
	if err != nil {
		return false
	}
	valid, err := key.Verify(message, signature)
	return valid && err == nil
}
