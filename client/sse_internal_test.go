package client

import (
	"bytes"
	"testing"
)

// A truncated stream yields the first messages of the whole one, and never a partial message.
func FuzzMessageReader(f *testing.F) {
	f.Add([]byte("id: 1\n\n: note\nevent: a\ndata: {\ndata: }\n\nid:2\r\n\r\n"), uint(30))
	f.Fuzz(func(t *testing.T, stream []byte, cut uint) {
		part := stream[:cut%uint(len(stream)+1)]
		whole, truncated := newMessageReader(bytes.NewReader(stream)), newMessageReader(bytes.NewReader(bytes.TrimRight(part, "\r")))
		for got, err := truncated.next(); err == nil; got, err = truncated.next() {
			if want, err := whole.next(); err != nil || got.id != want.id || got.event != want.event || !bytes.Equal(got.data, want.data) {
				t.Fatalf("got %+v, want %+v, %v", got, want, err)
			}
		}
	})
}
