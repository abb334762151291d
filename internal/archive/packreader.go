package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"syscall"

	"github.com/ipfs/go-cid"
)

// contents is what is known of the blocks in a pack.
type contents struct {
	entries []entry
	indexed bool     // the entries are from the pack's index, not from a scan
	partial bool     // a scan could not follow the pack to its end
	faults  []string // what is wrong with the pack, each a phrase that follows its name
}

// readContents lists the blocks of a pack that has the given size. The index only saves reading the pack, so
// a pack without a usable one is scanned.
func (a *Archive) readContents(ctx context.Context, id packID, size int64) (contents, error) {
	file, err := a.readAll(ctx, id.indexName(), maxIndexBytes)
	var entries []entry
	var expected int64
	if err == nil {
		entries, expected, err = parseIndex(id, file)
	}
	if err != nil && !errors.Is(err, errCorrupt) && !errors.Is(err, errTooLarge) && !concernsOneFile(err) {
		return contents{}, err
	} else if err != nil {
		found, scanErr := a.scan(ctx, id)
		if !errors.Is(err, fs.ErrNotExist) { // an interrupted writer leaves a pack without an index
			found.faults = append(found.faults, fmt.Sprintf("has an unusable index, %s: %v", id.indexName(), err))
		}
		return found, scanErr
	}
	found := contents{indexed: true, entries: slices.DeleteFunc(entries, func(e entry) bool { return e.offset+int64(e.size) > size })}
	if size != expected {
		found.faults = []string{fmt.Sprintf("has %d bytes instead of %d", size, expected)}
	}
	return found, nil
}

// packStream reads a pack in order.
type packStream struct {
	in     *bufio.Reader
	offset int64
	buffer []byte
	err    error // of the target; the end of the file is none
}

func (a *Archive) stream(ctx context.Context, id packID, offset int64, read func(*packStream) error) error {
	body, err := a.target.Get(ctx, id.packName(), offset, -1)
	if err != nil {
		return err
	}
	defer body.Close()
	s := &packStream{offset: offset, buffer: []byte{}}
	s.in = bufio.NewReaderSize(readerFunc(func(p []byte) (int, error) {
		n, err := body.Read(p)
		if err != nil && err != io.EOF {
			s.err = fmt.Errorf("read %s: %w", id.packName(), err)
		}
		return n, err
	}), 64<<10)
	return errors.Join(read(s), s.err)
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// next returns the next n bytes, which are valid until the following call, or false if there are fewer.
func (s *packStream) next(n int) ([]byte, bool) {
	s.buffer = slices.Grow(s.buffer[:0], n)[:n]
	_, err := io.ReadFull(s.in, s.buffer)
	s.offset += int64(n)
	return s.buffer, err == nil
}

// nextSection returns false at the end of the file, and at anything that is not a CAR section.
func (s *packStream) nextSection() (c cid.Cid, data []byte, ok bool) {
	head, _ := s.in.Peek(binary.MaxVarintLen64)
	length, n := binary.Uvarint(head)
	if n <= 0 || length > maxBlockBytes+maxCidBytes {
		return c, nil, false
	}
	section, ok := s.next(n + int(length))
	if !ok {
		return c, nil, false
	}
	m, c, err := cid.CidFromBytes(section[n:])
	return c, section[n+m:], err == nil && len(section)-n-m <= maxBlockBytes
}

// scan finds the intact blocks of a pack without its index.
func (a *Archive) scan(ctx context.Context, id packID) (found contents, err error) {
	err = a.stream(ctx, id, 0, func(s *packStream) error {
		header, _ := s.next(len(carHeader))
		intact := string(header) == carHeader
		for _, err := s.in.Peek(1); err == nil; _, err = s.in.Peek(1) {
			c, data, ok := s.nextSection()
			if !ok {
				intact, found.partial = false, true
				break
			}
			if !matches(c, data) {
				intact = false
				continue
			}
			e := describe(c, data)
			e.offset = s.offset - int64(len(data))
			found.entries = append(found.entries, e)
		}
		if !intact {
			found.faults = []string{"is corrupt"}
		}
		return nil
	})
	return found, err
}

// maxBadReads is the number of bad sectors after which a check does not try the rest of a pack.
const maxBadReads = 64

// readBlocks reads a whole pack, and calls each with those of the entries whose blocks are intact. It
// reports whether everything that it read was intact, also the parts that only other CAR readers need.
// After a bad sector it continues with the next block, up to maxReads times, and returns that error at the end.
func (a *Archive) readBlocks(ctx context.Context, id packID, entries []entry, maxReads int, each func(int, []byte) error) (intact bool, err error) {
	intact = true
	next, start := 0, int64(0)
	for range maxReads {
		failure := a.stream(ctx, id, start, func(s *packStream) error {
			for ; next < len(entries) && s.err == nil; next++ {
				data, whole := s.nextEntry(entries[next])
				if intact = intact && whole; data == nil {
					continue
				}
				if err := each(next, data); err != nil {
					return err
				}
			}
			return nil
		})
		if !errors.Is(failure, syscall.EIO) || next == 0 || next == len(entries) {
			return intact, cmp.Or(failure, err)
		}
		err, start = failure, entries[next-1].end()
	}
	return false, err
}

// nextEntry returns the block of e, or nil if it is corrupt, and whether all bytes up to its end are as expected.
func (s *packStream) nextEntry(e entry) (data []byte, whole bool) {
	var expected []byte
	if s.offset == 0 {
		expected = []byte(carHeader)
	}
	expected = appendSectionHead(expected, e.cid, e.size)
	gap := max(e.offset-s.offset-int64(len(expected)), 0) // a scan has left out a corrupt block
	_, _ = s.in.Discard(int(gap))
	s.offset += gap
	head, _ := s.next(int(e.offset - s.offset))
	whole = gap == 0 && bytes.Equal(head, expected)
	data, ok := s.next(e.size)
	if !ok || !matches(e.cid, data) {
		return nil, false
	}
	return data, whole
}

// checkIntact reads a pack, and fails unless it is intact.
func (a *Archive) checkIntact(ctx context.Context, id packID, size int64) error {
	found, err := a.readContents(ctx, id, size)
	intact := len(found.faults) == 0
	if err == nil && intact && found.indexed {
		intact, err = a.readBlocks(ctx, id, found.entries, maxBadReads, func(int, []byte) error { return nil })
	}
	if err == nil && !intact {
		return errDamagedPack(id)
	}
	return err
}

func errDamagedPack(id packID) error {
	return fmt.Errorf("%s is damaged; run 'cluster-ctl backup verify --repair'", id.packName())
}
