package zerofill

import (
	"io"

	"github.com/holdfast-ipfs/holdfast/internal/reserve"
)

const (
	// Zeros double the bytes written, so they are used only after minSyncs syncs in a row of at most smallBytes.
	minSyncs   = 8
	smallBytes = 32 << 10
	// One fill lasts for about syncsPerFill syncs, up to maxFillBytes.
	syncsPerFill = 256
	maxFillBytes = 1 << 20
	// pieceBytes is the size of a write. Linux caches a larger one in larger folios, which make each sync slower.
	pieceBytes = 16 << 10
)

// Tail tracks the end of one log file, whose reader must stop at zeros. The zero value is ready for use.
type Tail struct {
	end      int64 // of the log's data
	filled   int64 // end of the bytes that the file is known to have
	unsynced int64 // bytes
	streak   int   // small syncs in a row
}

// Wrote records a write at the end of the log.
func (t *Tail) Wrote(offset int64, length int) {
	t.end = max(t.end, offset+int64(length))
	t.unsynced += int64(length)
}

// BeforeSync writes zeros after the log if it has outgrown the last ones. A full disk is not an error.
func (t *Tail) BeforeSync(file io.WriterAt) error {
	step := t.unsynced
	t.unsynced = 0
	if t.streak++; step > smallBytes {
		t.streak = 0
	}
	if t.streak < minSyncs || t.end <= t.filled {
		return nil
	}
	zeros := make([]byte, pieceBytes)
	for t.filled = t.end; t.filled < t.end+min(step*syncsPerFill, maxFillBytes); t.filled += pieceBytes {
		if _, err := file.WriteAt(zeros, t.filled); reserve.Full(err) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}
