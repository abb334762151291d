package salvage

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2/sstable/block"
)

// Tables and blob files start with a sequence of blocks. Each ends in a trailer: a byte that names
// its compression, and a checksum of the block with that byte.
const trailerSize = 1 + 4

// checksum continues a CRC-32C.
func checksum(sum uint32, data []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), data)
}

// matches reports whether stored begins with the checksum in LevelDB's masked form.
func matches(sum uint32, stored []byte) bool {
	return binary.LittleEndian.Uint32(stored) == (sum>>15|sum<<17)+0xa282ead8
}

// readBlock returns the decompressed content of a block, or nil if it is corrupt.
func readBlock(file []byte, at block.Handle) (content []byte) {
	_ = guard(func() error {
		end := at.Offset + at.Length
		if !matches(checksum(0, file[at.Offset:end+1]), file[end+1:]) {
			return nil
		}
		compression := block.CompressionIndicator(file[end])
		size, err := block.DecompressedLen(compression, file[at.Offset:end])
		if err != nil {
			return err
		}
		out := make([]byte, size, max(size, 16)) // 16 bytes or more are aligned as Pebble's decoders require
		if err = block.DecompressInto(compression, file[at.Offset:end], out); err == nil {
			content = out
		}
		return err
	})
	return content
}

// findBlocks locates the blocks of a file that has no usable index, up to the first corrupt one. A
// block ends where the following bytes are its checksum.
func findBlocks(file []byte) (found []block.Handle) {
	var sum uint32
	start, summed := 0, 0
	for end := 1; end+trailerSize <= len(file); end++ {
		if block.CompressionIndicator(file[end]) > block.MinLZCompressionIndicator {
			continue
		}
		sum, summed = checksum(sum, file[summed:end+1]), end+1
		if matches(sum, file[end+1:]) {
			found = append(found, block.Handle{Offset: uint64(start), Length: uint64(end - start)})
			end += trailerSize
			sum, start, summed = 0, end, end
		}
	}
	return found
}

// guard converts a panic to an error, because Pebble's decoders panic on invalid input.
func guard(decode func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("invalid data: %v", r)
		}
	}()
	return decode()
}
