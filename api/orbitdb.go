package api

import (
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multibase"
	"github.com/multiformats/go-multihash"
)

// OrbitDB describes a pinned OrbitDB database. Addresses and heads are in base58btc, as OrbitDB writes them.
type OrbitDB struct {
	OrbitDBLog
	Name string `json:"name"` // from the manifest, cut to 256 bytes
	Type string `json:"type"` // from the manifest, such as events, keyvalue or documents
	// Access is the database that holds the permissions, if the access controller has the type orbitdb.
	Access *OrbitDBLog `json:"access,omitempty"`
	Bytes  uint64      `json:"bytes"` // size of the largest index with all that it links
	// Indexes are the pins that keep the database. There are several only while an update is unfinished.
	Indexes []Cid  `json:"indexes"`
	Added   uint64 `json:"added,omitempty"` // in the response to a pin request, the number of entries that it verified and added
	Error   string `json:"error,omitempty"` // in a listing, why the index cannot be read; only the address and the indexes are then set
	// Incomplete are the pinned indexes of which no reachable peer has a complete copy, as during an update or after a restore.
	Incomplete []Cid `json:"incomplete,omitempty"`
}

// OrbitDBLog describes the log of one OrbitDB database.
type OrbitDBLog struct {
	Address string   `json:"address"` // /orbitdb/ followed by the CID of the manifest
	Heads   []string `json:"heads"`   // the entries that no other entry follows, sorted
	Entries uint64   `json:"entries"` // number of entries in the largest index
}

// OrbitDBRequest asks to pin an OrbitDB database, or to add heads to a pinned one.
type OrbitDBRequest struct {
	Manifest    Cid   // see ParseOrbitDBAddress
	Heads       []Cid // entries to keep with all their ancestors
	AccessHeads []Cid // the same for the database of an access controller of the type orbitdb
	// Options may set replication, placement, priority and protection, which later requests keep, and
	// the origins from which this request fetches.
	Options PinOptions
}

// maxOrbitDBHeads is the maximum number of heads in a request. It keeps the URL short.
const maxOrbitDBHeads = 200

// Validate returns an error with code invalid if the request cannot succeed.
func (r OrbitDBRequest) Validate() error {
	if n := len(r.Heads) + len(r.AccessHeads); n > maxOrbitDBHeads {
		return Errorf(CodeInvalid, "the request has %d heads; send at most %d at a time", n, maxOrbitDBHeads)
	}
	for _, list := range [][]Cid{{r.Manifest}, r.Heads, r.AccessHeads} {
		for _, c := range list {
			if !IsOrbitDBCid(c) {
				return Errorf(CodeInvalid, "%s is not the CID of an OrbitDB block; those are dag-cbor with sha2-256, and begin with zdpu or bafyrei", c)
			}
		}
	}
	o := r.Options
	if o.Name != "" || len(o.Metadata) > 0 || !o.ExpireAt.IsZero() || o.MaxSize != 0 || o.PinUpdate.Defined() || o.Mode != "" && o.Mode != ModeRecursive {
		return Errorf(CodeInvalid, "an OrbitDB database takes no name, metadata, expiry, max-size, mode or pin-update; omit them")
	}
	return o.Validate()
}

// IsOrbitDBCid reports whether c has the codec and hash function of OrbitDB's blocks.
func IsOrbitDBCid(c Cid) bool {
	return c.Defined() && c.Prefix() == cid.Prefix{Version: 1, Codec: cid.DagCBOR, MhType: multihash.SHA2_256, MhLength: 32}
}

// ParseOrbitDBAddress returns the manifest's CID from /orbitdb/CID or from a bare CID. Errors have code invalid.
func ParseOrbitDBAddress(text string) (Cid, error) {
	c, err := DecodeCid(strings.TrimPrefix(text, "/orbitdb/"))
	if err != nil || !IsOrbitDBCid(c) {
		return Cid{}, Errorf(CodeInvalid, "%s is not an OrbitDB address; use /orbitdb/zdpu…, as in db.address of OrbitDB 1.0 or later", quoteShort(text))
	}
	return c, nil
}

// OrbitDBAddress returns the address of the database with the given manifest.
func OrbitDBAddress(manifest Cid) string {
	return "/orbitdb/" + manifest.Encode(multibase.MustNewEncoder(multibase.Base58BTC))
}
