package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"slices"
	"sync"
	"syscall"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	pool "github.com/libp2p/go-buffer-pool"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Reader reads one snapshot for a restore. It is safe for concurrent use.
type Reader struct {
	session  *session
	snapshot api.BackupSnapshot
}

// Read returns a Reader, which the caller must close. It needs no right to write to the target.
func (a *Archive) Read(ctx context.Context, snapshot api.BackupSnapshot) (*Reader, error) {
	s, err := a.begin(ctx, reading)
	if err != nil {
		return nil, err
	}
	if err := s.load(ctx); err != nil {
		s.end()
		return nil, err
	}
	return &Reader{session: s, snapshot: snapshot}, nil
}

// Close releases the lock and deletes the temporary files.
func (r *Reader) Close() error {
	r.session.end()
	return nil
}

func (r *Reader) fetch(ctx context.Context, name string) (localFile, error) {
	file, err := r.session.fetch(ctx, r.session.slot, name)
	if damaged := (*damagedFileError)(nil); errors.As(err, &damaged) {
		err = fmt.Errorf("snapshot %s is damaged: %w; choose another from 'cluster-ctl backup ls'", r.snapshot.ID, err)
	}
	return file, err
}

// Pinset returns a verified copy of the gzipped export, which the caller must close.
func (r *Reader) Pinset(ctx context.Context) (*os.File, error) {
	file, err := r.fetch(ctx, r.snapshot.Files.Pinset)
	if err != nil {
		return nil, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		file.remove()
		return nil, errCache(err)
	}
	return file.File, nil
}

// Secrets returns the encrypted keys and webhooks, or nil if the snapshot has none.
func (r *Reader) Secrets(ctx context.Context) ([]byte, error) {
	if r.snapshot.Files.Secrets == "" {
		return nil, nil
	}
	file, err := r.fetch(ctx, r.snapshot.Files.Secrets)
	if err != nil {
		return nil, err
	}
	defer file.remove()
	return io.ReadAll(file.reader())
}

// Extent is the archived part of a root. A block that is linked from several others may count more than once.
type Extent struct {
	Blocks, Bytes uint64
	Largest       int     // the size of the largest block
	Missing       cid.Cid // a block that the archive lacks; undefined if the root is complete
}

// Measure reads only the local catalog.
func (r *Reader) Measure(ctx context.Context, root Root) (extent Extent, err error) {
	extent.Missing, err = newWalker(r.session.catalog).walk(ctx, root, func(at location) error {
		extent.Blocks, extent.Bytes = extent.Blocks+1, extent.Bytes+uint64(at.size)
		extent.Largest = max(extent.Largest, at.size)
		return nil
	})
	return extent, err
}

// BlockError means that an archived block is corrupt or unreadable.
type BlockError struct {
	Cid  cid.Cid
	Pack string // the file's name in the target
	Err  error
}

func (e *BlockError) Error() string { return fmt.Sprintf("block %s in %s: %v", e.Cid, e.Pack, e.Err) }
func (e *BlockError) Unwrap() error { return e.Err }

const (
	windowBlocks = 8192     // blocks that are sorted by their place in the packs
	spanBytes    = 2 << 20  // one read of the target, unless a block is larger
	spanGap      = 32 << 10 // unneeded bytes that are cheaper to read than another request
	spanReaders  = 3
)

// span is a part of a pack with blocks in ascending order, and then the result of reading it.
type span struct {
	blocks []location
	done   chan struct{}
	data   []byte        // pooled; it begins with the first block
	failed map[int]error // by index, the blocks that are corrupt or unreadable
	err    error         // a failure of the whole target
}

// Blocks yields the archived blocks of the roots, in the order of the packs. It may yield one more than once.
// A block's data is valid until the next one. Without verify, the caller must check it against the CID.
// The sequence continues after a *BlockError, and ends at any other error.
func (r *Reader) Blocks(ctx context.Context, roots []Root, verify bool) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		var planErr error
		spans := make(chan *span, spanReaders-1)
		running.Go(func() {
			defer close(spans)
			planErr = r.plan(ctx, roots, func(next *span) error {
				select {
				case spans <- next:
					running.Go(func() { r.readSpan(ctx, next, verify) })
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			})
		})
		for next := range spans {
			if <-next.done; !next.deliver(yield) {
				return
			}
		}
		if planErr != nil {
			yield(nil, planErr)
		}
	}
}

// plan groups the blocks of the roots into spans.
func (r *Reader) plan(ctx context.Context, roots []Root, emit func(*span) error) error {
	var window []location
	w := newWalker(r.session.catalog)
	for _, root := range roots {
		_, err := w.walk(ctx, root, func(at location) error {
			at.links = nil
			if window = append(window, at); len(window) < windowBlocks {
				return nil
			}
			full := window
			window = nil
			return emitSpans(full, emit)
		})
		if err != nil {
			return err
		}
	}
	return emitSpans(window, emit)
}

func emitSpans(window []location, emit func(*span) error) error {
	slices.SortFunc(window, func(x, y location) int {
		return cmp.Or(bytes.Compare(x.pack[:], y.pack[:]), cmp.Compare(x.offset, y.offset))
	})
	window = slices.CompactFunc(window, func(x, y location) bool { return x.pack == y.pack && x.offset == y.offset })
	for len(window) > 0 {
		first, n := window[0], 1
		for ; n < len(window); n++ {
			previous, next := window[n-1], window[n]
			if next.pack != first.pack || next.offset-previous.end() > spanGap || next.end()-first.offset > spanBytes {
				break
			}
		}
		if err := emit(&span{blocks: window[:n], done: make(chan struct{}), failed: map[int]error{}}); err != nil {
			return err
		}
		window = window[n:]
	}
	return nil
}

func (e entry) end() int64 { return e.offset + int64(e.size) }

// readSpan continues after a bad sector with the next block.
func (r *Reader) readSpan(ctx context.Context, s *span, verify bool) {
	defer close(s.done)
	start := s.blocks[0].offset
	s.data = pool.Get(int(s.blocks[len(s.blocks)-1].end() - start))
	read := start // the offset up to which s.data is filled
	var err error
	for i, at := range s.blocks {
		if at.size > 0 && at.end() > read && (err == nil || errors.Is(err, syscall.EIO)) {
			var n int
			n, err = r.readAt(ctx, at.pack, s.data[at.offset-start:], at.offset)
			read = at.offset + int64(n)
		}
		switch {
		case err != nil && (ctx.Err() != nil || !concernsOneFile(err)):
			s.err = err
			return
		case at.size > 0 && at.end() > read:
			s.failed[i] = err
		case verify && !matches(at.cid, s.dataOf(at)):
			s.failed[i] = errCorrupt
		}
	}
}

func (r *Reader) readAt(ctx context.Context, pack packID, into []byte, offset int64) (int, error) {
	body, err := r.session.target.Get(ctx, pack.packName(), offset, int64(len(into)))
	if err != nil {
		return 0, err
	}
	defer body.Close()
	return io.ReadFull(body, into)
}

func (s *span) dataOf(at location) []byte { return s.data[at.offset-s.blocks[0].offset:][:at.size] }

// deliver reports whether the sequence goes on.
func (s *span) deliver(yield func(blocks.Block, error) bool) bool {
	defer pool.Put(s.data)
	if s.err != nil {
		yield(nil, s.err)
		return false
	}
	for i, at := range s.blocks {
		if err := s.failed[i]; err != nil {
			if !yield(nil, &BlockError{Cid: at.cid, Pack: at.pack.packName(), Err: err}) {
				return false
			}
		} else if !yield(blocks.NewBlockWithCid(s.dataOf(at), at.cid)) {
			return false
		}
	}
	return true
}

// concernsOneFile tells a missing or short file, or a bad sector, from a failure of the whole target.
func concernsOneFile(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || err == io.EOF || err == io.ErrUnexpectedEOF || errors.Is(err, syscall.EIO)
}
