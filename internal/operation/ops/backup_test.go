package ops

import (
	"bufio"
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func FuzzParseWanted(f *testing.F) {
	f.Add([]byte("bafkqaaa bafkqaaa\r\nQmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn bafkqaaa"))
	f.Add([]byte(strings.Repeat("bafkqaaa bafkqaaa\n", api.MaxWantedBlocks+1)))
	f.Add([]byte("bafkqaaa\n"))
	f.Fuzz(func(t *testing.T, body []byte) {
		wanted, err := ParseWanted(body)
		if err != nil {
			return
		}
		if again, err := ParseWanted(EncodeWanted(wanted)); err != nil || !slices.Equal(again, wanted) || len(wanted) > api.MaxWantedBlocks {
			t.Fatalf("%v became %v, %v", wanted, again, err)
		}
	})
}

// A response that is cut off anywhere but between answers is an error, never a shorter block.
func FuzzReadSupplied(f *testing.F) {
	f.Add([]byte("block\n1 2\n"), 9)
	f.Add([]byte("0 99999999999\n"), 14)
	f.Fuzz(func(t *testing.T, data []byte, cut int) {
		var block api.SuppliedBlock
		_ = ReadSupplied(bufio.NewReader(bytes.NewReader(data)), &block) // it must not panic
		var wire bytes.Buffer
		if err := WriteSupplied(&wire, api.SuppliedBlock{Wanted: 3, Data: data}); err != nil {
			t.Fatal(err)
		}
		if cut > 0 && cut < wire.Len() {
			if err := ReadSupplied(bufio.NewReader(bytes.NewReader(wire.Bytes()[:cut])), &block); err == nil || err == io.EOF {
				t.Fatalf("%d of %d bytes gave %v", cut, wire.Len(), err)
			}
		}
		if err := ReadSupplied(bufio.NewReader(&wire), &block); err != nil || block.Wanted != 3 || block.Missing != "" || !bytes.Equal(block.Data, data) {
			t.Fatalf("got %+v, %v", block, err)
		}
	})
}
