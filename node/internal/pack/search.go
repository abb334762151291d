package pack

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"google.golang.org/protobuf/encoding/protowire"
)

const (
	// cidStart is the version and codec of every CID in a pack. sha256Start adds the usual hash function and length.
	cidStart, sha256Start = "\x01\x55", "\x01\x55\x12\x20"
	// maxLengthBytes is the most that the length of a section takes.
	maxLengthBytes = 4
	// minDigestBytes is the shortest hash that shows bytes to be a block.
	minDigestBytes = 20
)

// scanFile calls yield with the location of each block in a file, and reports whether the file has no others. If the
// file cannot be parsed to its end, all of it is searched, and a later location of a block corrects an earlier one.
// A failed read is errScanFailed.
func (s *Store) scanFile(number uint64, yield func(ds.Key, location) error) (ended bool, err error) {
	if ended, err = s.parseFile(number, yield); ended || err != nil {
		return ended, err
	}
	data, err := s.readPack(number)
	if err != nil {
		return false, fmt.Errorf("%w: %w", errScanFailed, err)
	}
	for _, b := range search(data) {
		key := blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(b.name.Hash()))
		if err := yield(key, location{number, int64(b.data), b.end - b.data, kindOf(data[b.data:b.end])}); err != nil {
			return false, err
		}
	}
	return true, nil
}

// readPack reads all of a sealed pack.
func (s *Store) readPack(number uint64) ([]byte, error) {
	s.mu.RLock()
	size := s.sealed[number].size
	s.mu.RUnlock()
	return s.read(location{file: number, size: int(size)})
}

// span is a section that matches its hash, by the offsets of its start, its block and its end.
type span struct {
	name             cid.Cid
	start, data, end int
}

// search returns the blocks in the bytes of a damaged pack that match their hashes. It trusts no length.
func search(pack []byte) (found []span) {
	end := len(header) // of the last section found
	for at := end; at < len(pack); at++ {
		skip := bytes.Index(pack[at:], []byte(cidStart))
		if skip < 0 {
			break
		}
		at += skip
		if b, ok := sectionAt(pack, at, end); ok {
			found = append(appendUnframed(found, pack, end, b.start), b)
			end, at = b.end, b.end
		}
	}
	return appendUnframed(found, pack, end, len(pack))
}

// sectionAt returns the intact section whose CID is at the given offset, and which does not start before from.
func sectionAt(pack []byte, at, from int) (span, bool) {
	for start := at - 1; start >= max(from, at-maxLengthBytes); start-- {
		length, n := binary.Uvarint(pack[start:at])
		if n != at-start || n != protowire.SizeVarint(length) || length > uint64(len(pack)-at) {
			continue
		}
		end := at + int(length)
		if size, name, err := cid.CidFromBytes(pack[at:end]); err == nil && hashesTo(pack[at+size:end], name) {
			return span{name, start, at + size, end}, true
		}
	}
	return span{}, false
}

// appendUnframed adds the section between two offsets, if only its length or the start of its CID is damaged.
func appendUnframed(found []span, pack []byte, start, end int) []span {
	for at := start + 1; at <= start+maxLengthBytes && at+len(sha256Start) < end; at++ {
		stored := pack[at:min(end, at+256)]
		for _, head := range [][]byte{stored, append([]byte(sha256Start), stored[len(sha256Start):]...)} {
			if size, name, err := cid.CidFromBytes(head); err == nil && hashesTo(pack[at+size:end], name) {
				return append(found, span{name, start, at + size, end})
			}
		}
	}
	return found
}

// hashesTo differs from Verify in that an unknown or short hash does not match.
func hashesTo(data []byte, name cid.Cid) bool {
	prefix := name.Prefix()
	if prefix.MhLength < minDigestBytes {
		return false
	}
	sum, err := prefix.Sum(data)
	return err == nil && sum.Equals(name)
}
