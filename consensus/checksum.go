package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// checksumLogs stores a checksum in the extensions of each entry and verifies it on every read.
// raft-wal checksums only its last write, and verifies that only on open. Entries written by older
// releases have no checksum.
type checksumLogs struct{ raft.LogStore }

const checksumPrefix = "hfc1" // precedes the checksum in an entry's extensions

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entryChecksum returns the extensions that hold the checksum of entry.
func entryChecksum(entry *raft.Log) []byte {
	head := binary.LittleEndian.AppendUint64(nil, entry.Index)
	head = append(binary.LittleEndian.AppendUint64(head, entry.Term), byte(entry.Type))
	sum := crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, entry.Data)
	return binary.LittleEndian.AppendUint32([]byte(checksumPrefix), sum)
}

// StoreLog stores an entry.
func (s checksumLogs) StoreLog(entry *raft.Log) error { return s.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores checksummed copies of the entries.
func (s checksumLogs) StoreLogs(entries []*raft.Log) error {
	copies := make([]*raft.Log, len(entries))
	for i, entry := range entries {
		withSum := *entry
		withSum.Extensions = entryChecksum(entry)
		copies[i] = &withSum
	}
	return s.LogStore.StoreLogs(copies)
}

var errEntryCorrupt = errors.New("corrupt data: checksum mismatch")

// GetLog reads an entry and verifies its checksum.
func (s checksumLogs) GetLog(index uint64, out *raft.Log) error {
	if err := s.LogStore.GetLog(index, out); err != nil {
		return err
	}
	if len(out.Extensions) == 0 && out.Index == index {
		return nil
	}
	if out.Index != index || !bytes.Equal(out.Extensions, entryChecksum(out)) {
		return errEntryCorrupt
	}
	out.Extensions = nil
	return nil
}
