package pack

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// sequentialBytes is the size of each read of readSections.
const sequentialBytes = 2 << 20

// errSections means that a pack cannot be read or parsed beyond some offset. A crash can leave such an
// end, without any indexed block in it.
var errSections = errors.New("the rest of the pack is unreadable")

// section is a block as a pack has it. The index may no longer refer to it, and data is not verified.
type section struct {
	key  ds.Key
	at   location
	data []byte // valid only during the call that receives it
}

// packReader reads a pack through Volume.ReadAt, so that a known bad sector does not fence the disk.
type packReader struct {
	on     *diskset.Volume
	number uint64
}

func (r packReader) ReadAt(data []byte, at int64) (int, error) {
	return r.on.ReadAt(pathOn(r.on, r.number), data, at)
}

// readSections reads the first size bytes of a pack sequentially, and calls yield for each block. Any
// error that is not from yield wraps errSections.
func (s *Store) readSections(number uint64, size int64, yield func(section) error) error {
	v := s.volumeOf(number)
	if v == nil {
		return fmt.Errorf("%w: %w", errSections, errNoPack(number))
	}
	end := int64(len(header))
	in := bufio.NewReaderSize(io.NewSectionReader(packReader{v, number}, end, max(size-end, 0)), int(min(size, sequentialBytes)))
	var body []byte
	for end < size {
		name, err := nextSection(in, size-end, &body)
		if err != nil {
			return fmt.Errorf("%s at offset %d: %w: %w", pathOn(v, number), end, errSections, err)
		}
		data := body[name.ByteLen():]
		end += int64(protowire.SizeBytes(len(body)))
		at := location{number, end - int64(len(data)), len(data), kindOf(data)}
		if err := yield(section{blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(name.Hash())), at, data}); err != nil {
			return err
		}
	}
	return nil
}

// nextSection reads a CID and its data, of at most limit bytes, into body. Unlike go-car it reuses the
// buffer, and accepts no padded length, which would shift the offsets.
func nextSection(in *bufio.Reader, limit int64, body *[]byte) (cid.Cid, error) {
	head, err := in.Peek(int(min(limit, binary.MaxVarintLen32)))
	if err != nil {
		return cid.Undef, err
	}
	length, n := binary.Uvarint(head)
	if n != protowire.SizeVarint(length) || length > uint64(limit) {
		return cid.Undef, errors.New("invalid length")
	}
	_, _ = in.Discard(n) // they are buffered
	*body = slices.Grow((*body)[:0], int(length))[:length]
	if _, err := io.ReadFull(in, *body); err != nil {
		return cid.Undef, err
	}
	_, name, err := cid.CidFromBytes(*body)
	return name, err
}
