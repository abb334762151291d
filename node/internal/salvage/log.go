package salvage

import (
	"encoding/binary"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// A write-ahead log holds batches, split into chunks that do not cross a page. A chunk's header has
// its checksum (4 bytes), length (2), type (1) and log number (4), and in newer formats the length of
// the log that was synced when the chunk was written (8). Log files are reused, so the chunks of an
// earlier log may follow.
const (
	logPageSize                     = 32 << 10
	shortHeaderSize, longHeaderSize = 11, 19
	// Each header size has four types: a complete batch, and its first, middle and last part.
	shortTypes, longTypes = 5, 9
)

type chunk struct {
	payload     []byte
	end         int
	first, last bool
	verified    bool
	synced      int // length of the log that was durable before this chunk
}

// chunkAt returns the chunk of the given log at an offset, if its header is plausible.
func chunkAt(file []byte, at int, number uint32) (c chunk, ok bool) {
	kind, header := file[at+6], shortHeaderSize
	if kind < shortTypes || kind >= longTypes+4 || binary.LittleEndian.Uint32(file[at+7:]) != number {
		return c, false
	}
	if kind >= longTypes {
		header = longHeaderSize
	}
	c.end = at + header + int(binary.LittleEndian.Uint16(file[at+4:]))
	if c.end > len(file) || (c.end-1)/logPageSize != at/logPageSize {
		return c, false
	}
	part := (kind - shortTypes) % 4
	c.payload, c.first, c.last = file[at+header:c.end], part <= 1, part == 0 || part == 3
	c.verified = matches(checksum(0, file[at+6:c.end]), file[at:])
	if c.verified && kind >= longTypes {
		c.synced = int(binary.LittleEndian.Uint64(file[at+shortHeaderSize:]))
	}
	return c, true
}

// Log returns the readable entries of the write-ahead log with the given file number. It is intact
// unless a part that had been synced is corrupt; a crash can leave an incomplete end.
func Log(file []byte, number uint32) (entries []Entry, intact bool) {
	var batch []byte
	begun, verified := false, false // state of batch
	firstFault, synced := len(file), 0
	finish := func(complete bool) {
		if begun {
			entries = appendBatch(entries, batch, complete && verified)
		}
		batch, begun = nil, false
	}
	for at := 0; at+shortHeaderSize <= len(file); {
		c, ok := chunkAt(file, at, number)
		padding := !ok && logPageSize-at%logPageSize <= longHeaderSize
		if !c.verified && !padding {
			firstFault, verified = min(firstFault, at), false
		}
		if !ok {
			at++
			continue
		}
		if c.first {
			finish(false)
			begun, verified = true, c.verified
		}
		batch, synced = append(batch, c.payload...), max(synced, c.synced)
		if c.last {
			finish(true)
		}
		if at++; c.verified { // otherwise its length may be wrong
			at = c.end
		}
	}
	finish(false)
	return entries, synced <= firstFault
}

// appendBatch appends the entries of a batch, up to the first that cannot be decoded.
func appendBatch(entries []Entry, batch []byte, verified bool) []Entry {
	_ = guard(func() error {
		seq, r := batchrepr.ReadSeqNum(batch), batchrepr.Read(batch)
		for {
			kind, key, value, ok, err := r.Next()
			if !ok {
				return err
			}
			if kind == pebble.InternalKeyKindLogData { // takes no sequence number
				continue
			}
			e := newEntry(key, value, seq, kind)
			e.Unverified = !verified
			entries, seq = append(entries, e), seq+1
		}
	})
	return entries
}
