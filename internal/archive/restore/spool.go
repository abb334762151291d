package restore

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/holdfast-ipfs/holdfast/api"
)

// spool lists the unfinished CIDs whose content was sent, in a temporary file, because there may be millions.
type spool struct {
	file *os.File
	out  *bufio.Writer
	cids uint64
}

// sentCid is a CID with the number of its restored pins and claims.
type sentCid struct {
	cid  api.Cid
	pins uint64
}

func newSpool() (*spool, error) {
	file, err := os.CreateTemp("", "holdfast-restore-*")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file (TMPDIR selects the directory): %w", err)
	}
	_ = os.Remove(file.Name()) // so that a kill leaves nothing; where that fails, close removes it
	return &spool{file: file, out: bufio.NewWriter(file)}, nil
}

func (s *spool) close() { _, _ = s.file.Close(), os.Remove(s.file.Name()) }

// add appends a CID. chunks reports a write error.
func (s *spool) add(c api.Cid, pins uint64) {
	s.cids++
	fmt.Fprintln(s.out, c, pins)
}

// chunks yields the CIDs in order, up to groupPins at a time. It ends after an error.
func (s *spool) chunks() iter.Seq2[[]sentCid, error] {
	return func(yield func([]sentCid, error) bool) {
		err := s.out.Flush()
		in := bufio.NewReader(io.NewSectionReader(s.file, 0, 1<<62))
		for left := s.cids; left > 0; {
			chunk := make([]sentCid, min(left, groupPins))
			for i := 0; i < len(chunk) && err == nil; i++ {
				var text string
				if _, err = fmt.Fscanln(in, &text, &chunk[i].pins); err == nil {
					chunk[i].cid, err = api.DecodeCid(text)
				}
			}
			if err != nil {
				yield(nil, fmt.Errorf("list the restored pins in a temporary file (TMPDIR selects the directory): %w", err))
				return
			}
			if left -= uint64(len(chunk)); !yield(chunk, nil) {
				return
			}
		}
	}
}
