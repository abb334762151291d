package diskset

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const (
	// stampFile holds a number that the database has durably stored for the volume. Its name starts like the
	// marker's, so that every release accepts it in a directory that is otherwise empty.
	stampFile = MarkerFile + ".stamp"
	// stampSyncInterval is the least time between two syncs of a stampFile, so that they do not slow writes.
	stampSyncInterval = time.Second
)

// encodeStamp adds a checksum, which also covers the disk's ID because the file can outlast its marker.
func (v *Volume) encodeStamp(stamp uint64) []byte {
	data := binary.BigEndian.AppendUint64(nil, stamp)
	return binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(append([]byte(v.ID), data...)))
}

// Stamp returns a number that was given to SetStamp, or 0 if none is readable. It is the last one except
// after a power cut.
func (v *Volume) Stamp() uint64 {
	data := v.encodeStamp(0)
	n, _ := call(v, func() (int, error) { return readAt(v.raw, v.raw.PathJoin(v.Dir, stampFile), data, 0) })
	if n < len(data) {
		return 0
	}
	if stamp := binary.BigEndian.Uint64(data); bytes.Equal(data, v.encodeStamp(stamp)) {
		return stamp
	}
	return 0
}

// SetStamp stores a number on the volume. It reports no error, because an earlier stamp is still true.
func (v *Volume) SetStamp(stamp uint64) {
	file, err := v.FS.OpenReadWrite(v.FS.PathJoin(v.Dir, stampFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	defer file.Close()
	last := v.stampSyncedAt.Load()
	if _, err := file.WriteAt(v.encodeStamp(stamp), 0); err != nil || last != nil && time.Since(*last) < stampSyncInterval {
		return
	}
	v.stampSyncedAt.Store(new(time.Now()))
	if file.SyncData() == nil && last == nil { // the file may be new
		_ = atomicfile.SyncDir(v.FS, v.Dir)
	}
}
