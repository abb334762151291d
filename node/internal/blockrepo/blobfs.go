package blockrepo

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// blobFS turns a missing or corrupt blob file, where Pebble keeps large values, into an I/O error
// on Open. Pebble v2.1.6 would panic on a corrupt footer. See recoverMissingBlob for files that are
// missing when the database is opened.
type blobFS struct{ vfs.FS }

func (f blobFS) Unwrap() vfs.FS { return f.FS }

// Open opens a file and, if it is a blob file, checks its footer.
func (f blobFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, options...)
	if !strings.HasSuffix(name, ".blob") {
		return file, err
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing: %w", name, syscall.EIO)
	}
	if err != nil {
		return nil, err
	}
	if err := checkBlobFooter(file); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", name, err), file.Close())
	}
	return file, nil
}

const (
	blobFooter = 38                                 // bytes: checksum (4), other fields (26), blobMagic (8)
	blobMagic  = "\xf0\x9f\xaa\xb3\xf0\x9f\xa6\x80" // defined by Pebble
)

func checkBlobFooter(file vfs.File) error {
	st, err := file.Stat()
	if err != nil {
		return err
	}
	var footer [blobFooter]byte
	if st.Size() < blobFooter {
		return fmt.Errorf("truncated Pebble blob file: %d bytes are too few for its footer: %w", st.Size(), syscall.EIO)
	}
	if _, err := file.ReadAt(footer[:], st.Size()-blobFooter); err != nil {
		return err
	}
	sum := crc32.Checksum(footer[4:], crc32.MakeTable(crc32.Castagnoli))
	masked := (sum>>15 | sum<<17) + 0xa282ead8 // LevelDB's CRC mask
	if binary.LittleEndian.Uint32(footer[:]) != masked || string(footer[blobFooter-len(blobMagic):]) != blobMagic {
		return fmt.Errorf("corrupt blob file footer: %w", syscall.EIO)
	}
	return nil
}
