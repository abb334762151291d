package pack

import (
	"errors"

	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
)

// ErrHashMismatch means that a block's data does not match its CID.
var ErrHashMismatch = errors.New("data does not match its hash")

// CidOf returns the raw-codec CID for a block's datastore key.
func CidOf(block ds.Key) (cid.Cid, bool) {
	hash, err := dshelp.DsKeyToMultihash(ds.RawKey("/" + block.BaseNamespace()))
	if err != nil {
		return cid.Undef, false
	}
	return cid.NewCidV1(cid.Raw, hash), true
}

// Verify returns ErrHashMismatch if data does not match the block's key.
func Verify(block ds.Key, data []byte) error {
	c, ok := CidOf(block)
	if !ok {
		return nil // not a block key
	}
	// A block with an unsupported hash function cannot be verified.
	if sum, err := c.Prefix().Sum(data); err == nil && !sum.Equals(c) {
		return ErrHashMismatch
	}
	return nil
}
