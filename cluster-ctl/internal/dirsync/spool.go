package dirsync

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"os"

	"github.com/ipfs/go-cid"
)

// recipe says how to get a block again: it is head, a range of a file, and tail. A block without file data is all head.
type recipe struct {
	cid            cid.Cid
	head, tail     []byte
	path           string
	offset, length uint64
	next           int64 // set by read: where the following recipe is
}

// spool is a temporary file of recipes, which keeps them out of memory.
type spool struct {
	file  *os.File
	out   *bufio.Writer
	count int // of recipes
}

func newSpool() (*spool, error) {
	file, err := os.CreateTemp("", "cluster-ctl-sync-")
	if err != nil {
		return nil, spoolError(err)
	}
	_ = os.Remove(file.Name()) // a killed run leaves nothing; where an open file cannot be removed, close does it
	return &spool{file: file, out: bufio.NewWriterSize(file, 256<<10)}, nil
}

func spoolError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot use a temporary file; set TMPDIR to a directory with free space: %w", err)
}

func (s *spool) close() {
	s.file.Close()
	_ = os.Remove(s.file.Name())
}

// append stores r. It can be read after flush.
func (s *spool) append(r recipe) error {
	record := append(s.out.AvailableBuffer(), 0, 0, 0, 0)
	record = binary.AppendUvarint(binary.AppendUvarint(record, r.offset), r.length)
	for _, field := range [][]byte{r.head, r.tail, []byte(r.path)} {
		record = append(binary.AppendUvarint(record, uint64(len(field))), field...)
	}
	record = append(record, r.cid.KeyString()...)
	binary.BigEndian.PutUint32(record, uint32(len(record)-4))
	s.count++
	_, err := s.out.Write(record)
	return spoolError(err)
}

func (s *spool) flush() error { return spoolError(s.out.Flush()) }

func (s *spool) read(at int64) (r recipe, err error) {
	var size [4]byte
	if _, err := s.file.ReadAt(size[:], at); err != nil {
		return r, spoolError(err)
	}
	record := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := s.file.ReadAt(record, at+4); err != nil {
		return r, spoolError(err)
	}
	r.next = at + 4 + int64(len(record))
	number := func() uint64 {
		value, n := binary.Uvarint(record)
		record = record[n:]
		return value
	}
	field := func() (value []byte) {
		n := number()
		value, record = record[:n], record[n:]
		return value
	}
	r.offset, r.length, r.head, r.tail, r.path = number(), number(), field(), field(), string(field())
	r.cid, err = cid.Cast(record)
	return r, err
}
