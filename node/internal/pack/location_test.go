package pack

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func FuzzLocation(f *testing.F) {
	for i, size := range []uint32{0, 127, 128, 16383, 16384, 2 << 20} {
		f.Add(uint64(i), size*3, size)
	}
	f.Fuzz(func(t *testing.T, file uint64, offset, size uint32) {
		for _, k := range []kind{kindUnknown, kindLeaf, kindOther} {
			want := location{file, int64(offset), int(size), k}
			if got, err := decodeLocation(want.encode()); err != nil || got != want {
				t.Errorf("%+v decodes as %+v, %v", want, got, err)
			}
		}
	})
}

// Whatever a pack contains, each section is at its reported location, and an early end is an error.
func FuzzSections(f *testing.F) {
	const one = "\x07\x01\x55\x00\x01abc"
	for _, body := range []string{"", one + one, one + "\x87\x00" + one[1:], one[:5], "\x00", "\xff\xff\xff\xff\xff\xff"} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		fs := vfs.NewMem()
		s := open(t, fs)
		defer shut(t, s)
		put(t, s, 0, 1)
		at, _ := s.find(blockOf(t, 0).Key)
		content := append(bytes.Clone(header), body...)
		rewrite(t, fs, s.path(at.file), func([]byte) []byte { return bytes.Clone(content) })
		end, size := int64(len(header)), int64(len(content))
		err := s.readSections(at.file, size, func(b section) error {
			if end = b.at.end(); !bytes.Equal(b.data, content[b.at.offset:end]) {
				t.Errorf("%+v has other data than %q", b.at, b.data)
			}
			return nil
		})
		if errors.Is(err, errSections) == (end == size) {
			t.Errorf("read to %d of %d: %v", end, size, err)
		}
	})
}
