package upload

import (
	"cmp"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// checkpointBytes is how much of a long request is written between two syncs, and so the most that
// a crash makes a client send again.
const checkpointBytes = 64 << 20

// write appends src to an upload and returns the number of bytes that are durable. The caller must
// have locked e. The last byte of the upload is stored but left out of the offset; see record.Offset.
func (s *store) write(e *entry, src io.Reader) (written int64, err error) {
	file, err := s.deps.FS.OpenReadWrite(s.path(e.id+dataSuffix), vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, diskError(err)
	}
	defer file.Close() // the error is irrelevant: only synced bytes count as written
	r, start, buf := e.record, e.record.Offset, make([]byte, readSize)
	for start+written < r.Size {
		want := min(checkpointBytes, r.Size-start-written)
		// Check again: stored blocks may have used up the disk space since the upload was created.
		if err := s.checkSpace(uint64(want), 0); err != nil {
			return written, err
		}
		n, err := io.CopyBuffer(io.NewOffsetWriter(file, start+written), io.LimitReader(src, want), buf)
		if n > 0 && err == nil {
			err = file.SyncData()
		}
		if err != nil {
			return written, diskError(err)
		}
		if n == 0 {
			break
		}
		r.Offset = min(start+written+n, r.Size-1)
		if err := s.save(e, r); err != nil {
			return written, err
		}
		if written += n; n < want {
			break
		}
	}
	return written, nil
}

// content reads the data of a complete upload, and fails if the file is shorter.
type content struct {
	file   io.ReaderAt
	offset int64
	size   int64
}

func (c *content) Read(p []byte) (int, error) {
	if c.offset == c.size {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), c.size-c.offset)]
	n, err := c.file.ReadAt(p, c.offset)
	if c.offset += int64(n); n < len(p) {
		return n, diskError(cmp.Or(err, io.ErrUnexpectedEOF))
	}
	return n, nil
}
