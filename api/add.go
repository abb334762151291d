package api

import (
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// MaxAddDepth is the maximum directory depth of one add, including the top directory. It bounds the
// recursion of code that walks the upload.
const MaxAddDepth = 1024

// ErrTooDeep is returned for an add that exceeds MaxAddDepth.
var ErrTooDeep = Errorf(CodeInvalid, "directories are nested more than %d levels deep, the limit for one add; "+
	"nothing was pinned: put the deepest part into an archive", MaxAddDepth)

// AddParams controls how uploaded files are turned into a DAG. NewAddParams returns the defaults.
type AddParams struct {
	PinOptions
	Format         string // unixfs or car
	Layout         string // balanced (or "") or trickle
	Chunker        string // size-262144, rabin…, buzhash
	RawLeaves      bool
	CidVersion     int
	HashFun        string // multihash name
	Wrap           bool   // wrap-with-directory
	Local          bool   // write to one holder only, preferably the receiving peer; the other holders fetch from it
	Near           bool   // make the receiving peer a holder of new content, if it is eligible
	Progress       bool   // also emit progress outputs, which only carry a byte count
	StreamChannels bool   // stream the outputs instead of sending one JSON array at the end
	NoPin          bool   // write the blocks without pinning them
	OnlyHash       bool   // compute the CIDs without writing anything
	// ManyRoots allows an upload in car format to contain several CARs with any number of roots, and
	// pins each root. Otherwise the upload must be one CAR with one root.
	ManyRoots bool
	// Partial allows an upload in car format to be one part of a larger DAG. It may then have no root.
	// A root with missing blocks is pinned, and is complete once they arrive.
	Partial   bool
	RequestID string
	// ExpireIn is the lifetime of the pin, counted from the end of the upload, which can be long after
	// ExpireAt was computed from it. If it is 0, ExpireAt is used unchanged.
	ExpireIn time.Duration
	Unixfs   UnixfsParams
	// ExpectedSize, unless 0, says that the upload has one root and about that many bytes. It can then be written
	// in the erasure code of its namespace, instead of being converted afterwards.
	ExpectedSize uint64

	cidProfile string // see UseCidProfile
}

// UnixfsParams holds the UnixFS options that only the Kubo RPC API and CID profiles set. The zero value matches
// Kubo's defaults.
type UnixfsParams struct {
	Inline         bool // embed blocks of up to InlineLimit bytes in their CIDs
	InlineLimit    int
	FileLinks      int    // maximum links per file node; 0 means 174
	DirectoryLinks int    // shard directories with more entries into a HAMT; 0 means no limit
	HAMTFanout     int    // maximum links per HAMT node; 0 means 256
	ShardAbove     int    // shard directories larger than this many bytes; 0 means 256 KiB
	ShardBy        string // how ShardAbove is measured: "" or links (names and CIDs), block (encoded size), or disabled
	NoEmptyFolders bool
	KeepMode       bool        // keep the file mode that the client sends
	KeepMtime      bool        // keep the modification time that the client sends
	Mode           os.FileMode // mode of all entries, overriding KeepMode; 0 if unset
	Mtime          time.Time   // modification time of all entries, overriding KeepMtime; zero if unset
}

// NewAddParams returns the defaults of IPFS Cluster and of 'ipfs add'.
func NewAddParams() AddParams {
	return AddParams{Format: "unixfs", Chunker: "size-262144", HashFun: "sha2-256", StreamChannels: true,
		PinOptions: PinOptions{Mode: ModeRecursive}}
}

// AddedOutput describes one added file or directory. If Cid is undefined it is a progress report,
// and Bytes is how much of the file has been read, or it describes a CAR without a root.
type AddedOutput struct {
	Name        string    `json:"name"`
	Cid         Cid       `json:"cid"`
	Bytes       uint64    `json:"bytes,omitempty"`
	Size        uint64    `json:"size,omitempty"` // cumulative size of the DAG
	Allocations []peer.ID `json:"allocations,omitempty"`
	Copies      int       `json:"copies,omitempty"`  // for a root, the number of peers known to have a complete copy when the add returned
	Missing     *Cid      `json:"missing,omitempty"` // for the root of a CAR, a block below it that was found neither in the CAR nor in the cluster; the content is incomplete
	// Warning names, for a root that was already pinned, the requested options that are not in effect.
	// For one part of a split CAR, it says what is missing.
	Warning string `json:"warning,omitempty"`

	// The remaining fields are reported only through the Kubo RPC API.
	Blocks uint64      `json:"-"` // number of blocks in a CAR
	Mode   os.FileMode `json:"-"` // mode of the upload's top entry; 0 if not sent
	Mtime  time.Time   `json:"-"` // modification time of the upload's top entry; zero if not sent
}

// Placement lists the peers that receive the blocks of an add. At least Min of them must store all
// blocks for the add to succeed.
type Placement struct {
	Peers []peer.ID
	Min   int
}

// Block is a block in transit between peers. The receiver verifies its hash.
type Block struct {
	Cid  Cid
	Data []byte
}

// BlockBatch is one frame of a block stream. End marks the last frame, so that a truncated stream
// is not mistaken for a complete one.
type BlockBatch struct {
	Blocks []Block
	End    bool
}
