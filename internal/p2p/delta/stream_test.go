package delta

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/libp2p/go-libp2p/core/network"
)

// loop is a stream that reads what was written to it.
type loop struct {
	network.Stream
	wire *bytes.Buffer
}

func (l loop) Read(p []byte) (int, error)  { return l.wire.Read(p) }
func (l loop) Write(p []byte) (int, error) { return l.wire.Write(p) }

func randomBytes(seed byte, n int) []byte {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

func TestSizeOfMessages(t *testing.T) {
	const limit = 2000
	a, b, large := randomBytes(1, 1000), randomBytes(2, 1000), randomBytes(3, limit+1)
	wire := new(bytes.Buffer)
	s := Wrap(loop{wire: wire}, limit)
	for _, c := range []struct {
		name        string
		message     []byte
		least, most int
	}{
		{"the first", a, 1000, 1006},
		{"the same", a, 1, 6},
		{"another", b, 1000, 1006},
		{"an earlier one", a, 1, 7},
		{"with an insertion", slices.Concat(a[:500], []byte("new"), a[500:]), 1, 16},
		{"parts of two", slices.Concat(b[100:700], a[300:]), 1, 16},
		{"above the limit", large, limit, limit + 3},
		{"above the limit again", large, limit, limit + 3},
	} {
		if n, err := s.Write(c.message); err != nil || n != len(c.message) {
			t.Fatalf("%s: wrote %d bytes: %v", c.name, n, err)
		}
		if n := wire.Len(); n < c.least || n > c.most {
			t.Errorf("%s takes %d bytes, want %d to %d", c.name, n, c.least, c.most)
		}
		got := make([]byte, len(c.message))
		if _, err := io.ReadFull(iotest.HalfReader(s), got); err != nil || !bytes.Equal(got, c.message) {
			t.Fatalf("%s does not arrive: %v", c.name, err)
		}
	}
}

// Each message is an edit of the one before. Sizes range from one byte to more than a history holds.
func FuzzRoundTrip(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		s, all := Wrap(loop{wire: new(bytes.Buffer)}, MaxMessage), []byte(nil)
		message := randomBytes(byte(seed), 1+random.IntN(1<<random.IntN(18)))
		for range 50 {
			from := random.IntN(len(message))
			to := from + random.IntN(min(len(message)-from, 1<<random.IntN(17)))
			message = slices.Concat(message[to:], randomBytes(byte(from), random.IntN(1<<random.IntN(17))), message[:from])
			if _, err := s.Write(message); err != nil {
				t.Fatal(err)
			}
			all = append(all, message...)
		}
		if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, all) {
			t.Fatalf("read %d of %d bytes, or others: %v", len(got), len(all), err)
		}
	})
}

func TestInvalidFrames(t *testing.T) {
	for name, c := range map[string]struct {
		wire string
		want error
	}{
		"empty":                    {"\x00", errCorrupt},
		"too large":                {"\x82\x80\x08", errCorrupt},
		"literal beyond the end":   {"\x02\x02ab\x00\x00", errCorrupt},
		"copy beyond the end":      {"\x04\x02ab\x00\x00\x02\x00\x02\x01", errCorrupt},
		"copy without history":     {"\x02\x00\x01\x00", errCorrupt},
		"copy beyond the history":  {"\x04\x02ab\x00\x00\x04\x00\x02\x02", errCorrupt},
		"step that adds nothing":   {"\x02\x00\x00\x00", errCorrupt},
		"end within a step":        {"\x04\x02a", io.ErrUnexpectedEOF},
		"end within a plain frame": {"\x05a", io.ErrUnexpectedEOF},
	} {
		s := Wrap(loop{wire: bytes.NewBufferString(c.wire)}, MaxMessage)
		for range 2 { // the error is permanent
			if _, err := io.ReadAll(s); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("\x04\x02ab\x00\x00\x04\x00\x02\x00\x05ab"))
	f.Fuzz(func(t *testing.T, wire []byte) {
		s := Wrap(loop{wire: bytes.NewBuffer(wire)}, MaxMessage)
		_, _ = io.Copy(io.Discard, s)
		if n := len(s.(*stream).received); n > MaxMessage {
			t.Errorf("the history has %d bytes", n)
		}
	})
}
