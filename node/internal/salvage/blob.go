package salvage

import (
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// The layout of a blob file: blocks of values, an index of their offsets, and a footer that begins
// with its checksum and the position of the index.
const (
	blobFooterSize      = 38
	blobIndexHeaderSize = 4
	blobOffsetsColumn   = 1
)

// Blob returns the readable values of a blob file, and whether the file is intact. Their keys are in
// the tables.
func Blob(file []byte) (values [][]byte, intact bool) {
	blocks, err := blobIndex(file)
	if intact = err == nil; !intact {
		blocks = findBlocks(file)
	}
	for _, at := range blocks {
		err := guard(func() error {
			content := readBlock(file, at)
			if colblk.DecodeHeader(content).Columns != 1 {
				return errors.New("not a block of values")
			}
			d := colblk.DecodeBlock(content, 0)
			column := d.RawBytes(0)
			for row := range d.Rows() {
				if value := column.At(row); len(value) > 0 { // a rewrite leaves unused values empty
					values = append(values, value)
				}
			}
			return nil
		})
		intact = intact && err == nil
	}
	return values, intact
}

func blobIndex(file []byte) (blocks []block.Handle, err error) {
	err = guard(func() error {
		footer := file[len(file)-blobFooterSize:]
		if !matches(checksum(0, footer[4:]), footer) {
			return errors.New("corrupt footer")
		}
		index := block.Handle{Offset: binary.LittleEndian.Uint64(footer[4:]), Length: binary.LittleEndian.Uint64(footer[12:])}
		d := colblk.DecodeBlock(readBlock(file, index), blobIndexHeaderSize)
		offsets := colblk.DecodeColumn(&d, blobOffsetsColumn, d.Rows()+1, colblk.DataTypeUint, colblk.DecodeUnsafeUints)
		for i := range d.Rows() {
			blocks = append(blocks, block.Handle{Offset: offsets.At(i), Length: offsets.At(i+1) - offsets.At(i) - trailerSize})
		}
		return nil
	})
	return blocks, err
}
