package snapshots

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	iofs "io/fs"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

// A snapshot stream consists of a magic string with a version, the header length (4 bytes, big
// endian), the JSON header, the file contents in header order, and the SHA-256 of all that. It is
// not compressed, because a checkpoint's tables already are.
const (
	streamMagic     = "HFSNAP\x00\x01"
	maxStreamHeader = 16 << 20
)

// streamRate limits all outgoing snapshots together, in bytes per second. An unlimited transfer
// would saturate small machines that must keep accepting pins. At this rate ten million pins take about 45
// s.
const (
	streamRate  = 40 << 20
	streamBurst = 1 << 20
)

type streamHeader struct {
	MachineIndex uint64 `json:"machine_index"`
	Files        []File `json:"files"`
}

// encodeHeader returns the part of the stream that precedes the files.
func encodeHeader(meta Meta) ([]byte, error) {
	text, err := json.Marshal(streamHeader{MachineIndex: meta.MachineIndex, Files: meta.Files})
	if err != nil {
		return nil, fmt.Errorf("encode header of snapshot %s: %w", meta.ID, err)
	}
	out := binary.BigEndian.AppendUint32([]byte(streamMagic), uint32(len(text)))
	return append(out, text...), nil
}

func streamSize(header []byte, files []File) int64 {
	size := int64(len(header)) + sha256.Size
	for _, file := range files {
		size += file.Size
	}
	return size
}

// reader streams a snapshot. A local restore uses the directory instead (see FromReader).
type reader struct {
	store  *Store
	meta   Meta
	stream io.Reader // nil until the first Read
	sum    hash.Hash
	file   vfs.File // being read, or nil
	closed bool
}

// FromReader returns the metadata and the checkpoint directory behind a reader from Store.Open. The
// directory exists until the reader is closed. ok is false for any other reader.
func FromReader(source io.ReadCloser) (meta Meta, dir string, ok bool) {
	r, ok := source.(*reader)
	if !ok {
		return Meta{}, "", false
	}
	return r.meta, r.store.StateDir(r.meta.ID), true
}

// Read reads from the stream, subject to the rate limit. The first call verifies the snapshot.
func (r *reader) Read(out []byte) (int, error) {
	if r.stream == nil {
		if err := r.store.verifyBeforeSend(r.meta); err != nil {
			return 0, err
		}
		header, err := encodeHeader(r.meta)
		if err != nil {
			return 0, err
		}
		r.sum = sha256.New()
		parts := []io.Reader{strings.NewReader(string(header))}
		for _, file := range r.meta.Files {
			parts = append(parts, &fileReader{owner: r, file: file, left: file.Size})
		}
		r.stream = io.MultiReader(io.TeeReader(io.MultiReader(parts...), r.sum), &sumReader{sum: r.sum})
	}
	n, err := r.stream.Read(out[:min(len(out), streamBurst)])
	time.Sleep(r.store.limiter.ReserveN(time.Now(), n).Delay())
	return n, err
}

// Close ends the stream, after which the snapshot may be removed.
func (r *reader) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	var err error
	if r.file != nil {
		err = r.file.Close()
	}
	r.store.release(r.meta.ID)
	return err
}

// fileReader reads one file of a snapshot, up to the size in its metadata, and fails if it is shorter.
type fileReader struct {
	owner *reader
	file  File
	left  int64
}

func (f *fileReader) Read(out []byte) (int, error) {
	r := f.owner
	if f.left == 0 {
		if r.file == nil {
			return 0, io.EOF
		}
		err := r.file.Close()
		r.file = nil
		if err != nil {
			return 0, fmt.Errorf("read %s of snapshot: %w", f.file.Name, err)
		}
		return 0, io.EOF
	}
	if r.file == nil {
		file, err := r.store.fs.Open(r.store.path(r.meta.ID, stateDir, f.file.Name), vfs.SequentialReadsOption)
		if err != nil {
			return 0, fmt.Errorf("read snapshot: %w", err)
		}
		r.file = file
	}
	n, err := r.file.Read(out[:min(int64(len(out)), f.left)])
	f.left -= int64(n)
	switch {
	case errors.Is(err, io.EOF) && f.left > 0:
		return n, fmt.Errorf("read %s of snapshot: the file is truncated: %w", f.file.Name, io.ErrUnexpectedEOF)
	case err != nil && !errors.Is(err, io.EOF):
		return n, fmt.Errorf("read %s of snapshot: %w", f.file.Name, err)
	}
	return n, nil
}

// sumReader yields the value that sum has at the first Read.
type sumReader struct {
	sum  hash.Hash
	rest *strings.Reader
}

func (s *sumReader) Read(out []byte) (int, error) {
	if s.rest == nil {
		s.rest = strings.NewReader(string(s.sum.Sum(nil)))
	}
	return s.rest.Read(out)
}

// unpacker writes the files of a stream to a directory. It treats the stream as untrusted, because
// the checksum comes last.
type unpacker struct {
	fs  vfs.FS
	dir string
	sum hash.Hash

	pending []byte        // the header bytes received so far
	header  *streamHeader // nil until complete
	next    int           // index of the current file
	file    vfs.File
	left    int64
	trailer []byte
	err     error // first error, returned by all later calls
}

func newUnpacker(fs vfs.FS, dir string) *unpacker {
	return &unpacker{fs: fs, dir: dir, sum: sha256.New()}
}

// Write consumes the next part of the stream, of any length.
func (u *unpacker) Write(data []byte) (int, error) {
	if u.err != nil {
		return 0, u.err
	}
	total := len(data)
	for len(data) > 0 {
		n, err := u.step(data)
		if err != nil {
			u.err = fmt.Errorf("receive snapshot: %w", err)
			return total - len(data), u.err
		}
		data = data[n:]
	}
	return total, nil
}

func (u *unpacker) step(data []byte) (int, error) {
	switch {
	case u.header == nil:
		return u.takeHeader(data)
	case u.next < len(u.header.Files):
		return u.takeFile(data)
	default:
		n := min(sha256.Size-len(u.trailer), len(data))
		if n == 0 {
			return 0, errors.New("unexpected data after the end of the stream")
		}
		u.trailer = append(u.trailer, data[:n]...)
		return n, nil
	}
}

func (u *unpacker) takeHeader(data []byte) (int, error) {
	const fixed = len(streamMagic) + 4
	want := fixed
	if len(u.pending) >= fixed {
		want += int(binary.BigEndian.Uint32(u.pending[len(streamMagic):fixed]))
	}
	n := min(want-len(u.pending), len(data))
	u.pending = append(u.pending, data[:n]...)
	if len(u.pending) < want {
		return n, nil
	}
	if want == fixed {
		if err := checkMagic(u.pending[:len(streamMagic)]); err != nil {
			return n, err
		}
		if length := binary.BigEndian.Uint32(u.pending[len(streamMagic):]); length == 0 || length > maxStreamHeader {
			return n, fmt.Errorf("invalid header length %d", length)
		}
		return n, nil
	}
	var header streamHeader
	if err := json.Unmarshal(u.pending[fixed:], &header); err != nil {
		return n, fmt.Errorf("read header: %w", err)
	}
	if err := header.validate(); err != nil {
		return n, err
	}
	u.sum.Write(u.pending)
	u.header, u.pending = &header, nil
	if err := u.fs.MkdirAll(u.dir, 0o700); err != nil {
		return n, err
	}
	return n, u.openFiles()
}

// checkMagic checks the magic string, whose last byte is the format version.
func checkMagic(magic []byte) error {
	last := len(streamMagic) - 1
	if string(magic[:last]) != streamMagic[:last] {
		return errors.New("the stream is not a snapshot")
	}
	if version := magic[last]; version != streamMagic[last] {
		return fmt.Errorf("the snapshot has version %d, but this release supports version %d; "+
			"install the release that the sending peer runs", version, streamMagic[last])
	}
	return nil
}

// validate rejects negative sizes, duplicate names and names that escape the directory.
func (h streamHeader) validate() error {
	seen := map[string]bool{}
	for _, file := range h.Files {
		if !iofs.ValidPath(file.Name) || file.Name == "." || strings.Contains(file.Name, `\`) || seen[file.Name] {
			return fmt.Errorf("invalid file name %q", file.Name)
		}
		if file.Size < 0 {
			return fmt.Errorf("file %s has the invalid size %d", file.Name, file.Size)
		}
		seen[file.Name] = true
	}
	return nil
}

// openFiles opens the next non-empty file, creating any empty ones before it.
func (u *unpacker) openFiles() error {
	for u.next < len(u.header.Files) {
		want := u.header.Files[u.next]
		path := u.fs.PathJoin(u.dir, want.Name)
		if err := u.fs.MkdirAll(u.fs.PathDir(path), 0o700); err != nil {
			return err
		}
		file, err := u.fs.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		u.file, u.left = file, want.Size
		if u.left > 0 {
			return nil
		}
		if err := u.closeFile(); err != nil {
			return err
		}
	}
	return nil
}

func (u *unpacker) takeFile(data []byte) (int, error) {
	n := int(min(u.left, int64(len(data))))
	u.sum.Write(data[:n])
	if _, err := u.file.Write(data[:n]); err != nil {
		return n, err
	}
	u.left -= int64(n)
	if u.left > 0 {
		return n, nil
	}
	if err := u.closeFile(); err != nil {
		return n, err
	}
	return n, u.openFiles()
}

func (u *unpacker) closeFile() error {
	err := errors.Join(u.file.Sync(), u.file.Close())
	u.file = nil
	u.next++
	return err
}

// finish verifies the checksum and syncs the directories.
func (u *unpacker) finish() (streamHeader, error) {
	if u.err != nil {
		return streamHeader{}, u.err
	}
	if u.header == nil || u.next < len(u.header.Files) || len(u.trailer) < sha256.Size {
		return streamHeader{}, fmt.Errorf("receive snapshot: %w", io.ErrUnexpectedEOF)
	}
	if string(u.sum.Sum(nil)) != string(u.trailer) {
		return streamHeader{}, errors.New("receive snapshot: checksum mismatch")
	}
	synced := map[string]bool{}
	for _, file := range u.header.Files {
		for dir := u.fs.PathDir(u.fs.PathJoin(u.dir, file.Name)); len(dir) >= len(u.dir) && !synced[dir]; dir = u.fs.PathDir(dir) {
			synced[dir] = true
			if err := atomicfile.SyncDir(u.fs, dir); err != nil {
				return streamHeader{}, err
			}
		}
	}
	return *u.header, atomicfile.SyncDir(u.fs, u.dir)
}

// abort closes the current file.
func (u *unpacker) abort() {
	if u.file != nil {
		_ = u.file.Close() // the file is being discarded
		u.file = nil
	}
}
