package archive

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/ipfs/go-cid"
)

// contents is what is known of the blocks in a pack.
type contents struct {
	entries []entry
	indexed bool     // the entries are from the pack's index, not from a scan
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
	if err != nil {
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

// packStream reads a pack from its start.
type packStream struct {
	in     *bufio.Reader
	offset int64
	buffer []byte
	err    error // of the target; the end of the file is none
}

func (a *Archive) stream(ctx context.Context, id packID, read func(*packStream) error) error {
	body, err := a.target.Get(ctx, id.packName(), 0, -1)
	if err != nil {
		return err
	}
	defer body.Close()
	s := &packStream{}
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
	err = a.stream(ctx, id, func(s *packStream) error {
		header, _ := s.next(len(carHeader))
		intact := string(header) == carHeader
		for _, err := s.in.Peek(1); err == nil; _, err = s.in.Peek(1) {
			c, data, ok := s.nextSection()
			if !ok {
				intact = false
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

// readBlocks reads a whole pack, and calls each with those of the entries whose blocks are intact. It
// reports whether everything that it read was intact, also the parts that only other CAR readers need.
func (a *Archive) readBlocks(ctx context.Context, id packID, entries []entry, each func(int, []byte) error) (intact bool, err error) {
	err = a.stream(ctx, id, func(s *packStream) error {
		intact = true
		expected := []byte(carHeader)
		for i, e := range entries {
			expected = appendSectionHead(expected, e.cid, e.size)
			if gap := e.offset - s.offset - int64(len(expected)); gap > 0 { // a scan has left out a corrupt block
				_, _ = s.in.Discard(int(gap))
				s.offset, intact = s.offset+gap, false
			}
			head, _ := s.next(int(e.offset - s.offset))
			intact, expected = intact && bytes.Equal(head, expected), expected[:0]
			data, ok := s.next(e.size)
			if !ok || !matches(e.cid, data) {
				intact = false
			} else if err := each(i, data); err != nil {
				return err
			}
		}
		return nil
	})
	return intact, err
}
