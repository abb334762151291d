package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"path"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// packID is the random name of a pack, which is a CARv1 file, and of its index.
type packID [idBytes]byte

func (id packID) name(dir, extension string) string {
	text := hex.EncodeToString(id[:])
	return dir + text[:2] + "/" + text + extension
}

func (id packID) packName() string  { return id.name(packsDir, ".car") }
func (id packID) indexName() string { return id.name(indexDir, ".idx") }

// parsePackID returns the ID in the name of a pack or an index.
func parsePackID(name string) (id packID, ok bool) {
	text, _, _ := strings.Cut(path.Base(name), ".")
	if !isHex(text, idBytes) {
		return id, false
	}
	_, _ = hex.Decode(id[:], []byte(text))
	return id, name == id.packName() || name == id.indexName()
}

// carHeader is a CARv1 header whose root is the empty inline block, bafkqaaa. A header needs a root, and
// 'ipfs dag import' pins it.
const carHeader = "\x19\xa2\x65roots\x81\xd8\x2a\x45\x00\x01\x55\x00\x00\x67version\x01"

const (
	// maxBlockBytes is above what nodes exchange, because a node can store a larger block of its own.
	maxBlockBytes = 32 << 20
	maxCidBytes   = 4 << 10
	maxIndexBytes = 1 << 30
)

// entry describes a block in a pack.
type entry struct {
	cid    cid.Cid
	offset int64 // of the block's bytes
	size   int
	links  []byte // the CIDs that the block links to, concatenated
	opaque bool   // the block cannot be decoded, so its links are unknown
}

// describe returns the entry of a block, without its offset.
func describe(c cid.Cid, data []byte) entry {
	e := entry{cid: c, size: len(data)}
	if c.Type() == cid.DagProtobuf && dag.IsDataOnly(data, len(data)) {
		return e
	}
	links, _, err := dag.Decode(c, data)
	e.opaque = err != nil
	for _, link := range links {
		e.links = append(e.links, link.KeyString()...)
	}
	return e
}

func matches(c cid.Cid, data []byte) bool {
	sum, err := c.Prefix().Sum(data)
	return err == nil && sum.Equals(c)
}

// appendSectionHead appends what precedes a block in a CAR file.
func appendSectionHead(to []byte, c cid.Cid, size int) []byte {
	return append(binary.AppendUvarint(to, uint64(c.ByteLen()+size)), c.KeyString()...)
}

// appendFields appends an entry without its CID and offset.
func (e entry) appendFields(to []byte) []byte {
	to = binary.AppendUvarint(to, uint64(e.size))
	if e.opaque {
		return append(to, 0)
	}
	return append(binary.AppendUvarint(to, uint64(len(e.links))+1), e.links...)
}

var errCorrupt = errors.New("it is corrupt")

// readFields is the inverse of appendFields. The links refer to from.
func (e *entry) readFields(from []byte) (rest []byte, err error) {
	size, n := binary.Uvarint(from)
	if n <= 0 || size > maxBlockBytes {
		return nil, errCorrupt
	}
	links, m := binary.Uvarint(from[n:])
	if m <= 0 || links > uint64(len(from)-n-m)+1 {
		return nil, errCorrupt
	}
	from, length := from[n+m:], max(links, 1)-1
	e.size, e.opaque, e.links = int(size), links == 0, from[:length]
	return from[length:], nil
}

// linked returns the CIDs that the block links to.
func (e entry) linked() (links []cid.Cid, err error) {
	for rest := e.links; len(rest) > 0; {
		n, c, err := cid.CidFromBytes(rest)
		if err != nil {
			return nil, errCorrupt
		}
		links, rest = append(links, c), rest[n:]
	}
	return links, nil
}

const indexMagic = "HFINDEX1"

// newIndex returns the beginning of an index file. Entries are added with appendEntry.
func newIndex(id packID) []byte { return append([]byte(indexMagic), id[:]...) }

func appendEntry(index []byte, e entry) []byte {
	return e.appendFields(append(index, e.cid.KeyString()...))
}

func sealIndex(index []byte) []byte {
	sum := sha256.Sum256(index)
	return append(index, sum[:]...)
}

// parseIndex returns the entries of an index file, and the size that the pack must have.
func parseIndex(id packID, file []byte) (entries []entry, packSize int64, err error) {
	end := len(file) - sha256.Size
	if end < 0 || sha256.Sum256(file[:end]) != [sha256.Size]byte(file[end:]) {
		return nil, 0, errCorrupt
	}
	rest, ok := bytes.CutPrefix(file[:end], newIndex(id))
	if !ok {
		return nil, 0, errCorrupt
	}
	packSize = int64(len(carHeader))
	var head []byte
	for len(rest) > 0 {
		n, c, err := cid.CidFromBytes(rest)
		if err != nil {
			return nil, 0, errCorrupt
		}
		e := entry{cid: c}
		if rest, err = e.readFields(rest[n:]); err != nil {
			return nil, 0, err
		}
		head = appendSectionHead(head[:0], c, e.size)
		e.offset = packSize + int64(len(head))
		entries, packSize = append(entries, e), e.offset+int64(e.size)
	}
	return entries, packSize, nil
}
