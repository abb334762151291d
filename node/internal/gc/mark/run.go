package mark

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/greatroar/blobloom"
)

const (
	pageBytes   = 8 << 10 // read by one lookup
	streamBytes = 1 << 20 // read or written at once in sequence, to save seeks
	filterRate  = 0.002   // of false positives in the filter of a run, which then takes 2 bytes a key
)

var errCorrupt = errors.New("checksum mismatch")

// runInfo identifies a run in a checkpoint.
type runInfo struct {
	Number int // its file name
	Level  int // how often its keys were merged
	Bytes  int64
	Sum    uint64
}

// run is an immutable file of sorted keys and nothing else. Its index is in memory.
type run struct {
	runInfo
	width  int
	file   vfs.File
	pages  []page
	filter *blobloom.Filter // nil for short keys, which are too many, and are looked up in order

	cached   []byte // the page that was read last, or empty
	cachedAt int
}

type page struct {
	first key
	sum   uint64
}

// writeRun writes sorted keys to a file, and sets info's size and checksum.
func writeRun(to io.Writer, info *runInfo, width int, keys iter.Seq2[key, error]) error {
	sum := xxhash.New()
	out := bufio.NewWriterSize(io.MultiWriter(sum, to), int(min(info.Bytes, streamBytes))) // sum first: a vfs.File may modify the buffer
	info.Bytes = 0
	for k, err := range keys {
		if err == nil {
			_, err = out.Write(k.appendTo(out.AvailableBuffer(), width))
		}
		if err != nil {
			return err
		}
		info.Bytes += int64(width)
	}
	err := out.Flush()
	info.Sum = sum.Sum64()
	return err
}

// openRun reads an entire file, to verify and index it.
func openRun(ctx context.Context, fs vfs.FS, path string, info runInfo, width int) (*run, error) {
	file, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	r := &run{runInfo: info, width: width, file: file, pages: make([]page, 0, info.Bytes/pageBytes+1)}
	if width == longKey {
		r.filter = blobloom.NewOptimized(blobloom.Config{Capacity: uint64(info.Bytes / longKey), FPRate: filterRate})
	}
	for in := r.stream(); ; {
		if err := in.fill(ctx); err != nil {
			return nil, errors.Join(err, file.Close())
		} else if len(in.unread) == 0 {
			return r, nil
		}
		for data := range slices.Chunk(in.unread, pageBytes) {
			r.pages = append(r.pages, page{decodeKey(data, width), xxhash.Sum64(data)})
			for ; r.filter != nil && len(data) > 0; data = data[width:] {
				r.filter.Add(decodeKey(data, width).lo)
			}
		}
	}
}

func (r *run) has(k key) (bool, error) {
	if r.filter != nil && !r.filter.Has(k.lo) {
		return false, nil
	}
	at := sort.Search(len(r.pages), func(i int) bool { return r.pages[i].first.compare(k) > 0 }) - 1
	if at < 0 {
		return false, nil
	}
	if len(r.cached) == 0 || r.cachedAt != at {
		offset := int64(at) * pageBytes
		size := int(min(r.Bytes-offset, pageBytes))
		r.cached = slices.Grow(r.cached[:0], size)
		if err := r.read(r.cached[:size], offset); err != nil {
			return false, err
		}
		if xxhash.Sum64(r.cached[:size]) != r.pages[at].sum {
			return false, r.readError(errCorrupt)
		}
		r.cached, r.cachedAt = r.cached[:size], at
	}
	_, found := sort.Find(len(r.cached)/r.width, func(i int) int { return k.compare(decodeKey(r.cached[i*r.width:], r.width)) })
	return found, nil
}

func (r *run) read(into []byte, offset int64) error {
	if n, err := r.file.ReadAt(into, offset); n < len(into) {
		return r.readError(errors.Join(err, io.ErrUnexpectedEOF))
	}
	return nil
}

func (r *run) readError(err error) error {
	return fmt.Errorf("read file %d of the GC marks: %w", r.Number, err)
}

// stream reads a run in sequence. What it has read is verified only at the end.
type stream struct {
	run            *run
	offset         int64
	sum            *xxhash.Digest
	buffer, unread []byte
}

func (r *run) stream() *stream {
	return &stream{run: r, sum: xxhash.New(), buffer: make([]byte, min(r.Bytes, streamBytes))}
}

// fill replaces unread with the next bytes, of which there are none at the end.
func (s *stream) fill(ctx context.Context) error {
	if s.unread = s.buffer[:min(s.run.Bytes-s.offset, streamBytes)]; len(s.unread) == 0 {
		if s.sum.Sum64() != s.run.Sum {
			return s.run.readError(errCorrupt)
		}
		return nil
	}
	if err := s.run.read(s.unread, s.offset); err != nil {
		return err
	}
	s.offset += int64(len(s.unread))
	_, _ = s.sum.Write(s.unread) // never fails
	return ctx.Err()
}

// merged yields the distinct keys of runs in order. An error ends the sequence and invalidates it.
func merged(ctx context.Context, runs []*run) iter.Seq2[key, error] {
	return func(yield func(key, error) bool) {
		var streams []*stream
		for _, r := range runs {
			streams = append(streams, r.stream())
		}
		width := runs[0].width
		var last key
		for begun := false; ; begun = true {
			var from *stream
			var least key
			for _, s := range streams {
				if len(s.unread) == 0 {
					if err := s.fill(ctx); err != nil {
						yield(key{}, err)
						return
					} else if len(s.unread) == 0 {
						continue
					}
				}
				if k := decodeKey(s.unread, width); from == nil || k.compare(least) < 0 {
					from, least = s, k
				}
			}
			if from == nil || (!begun || least != last) && !yield(least, nil) {
				return
			}
			from.unread, last = from.unread[width:], least
		}
	}
}
