package client

import (
	"errors"
	"io"
	"testing"
)

// A truncated response may be retried, so it must differ from an invalid one wherever it is cut.
func TestDecodeRecognizesTruncation(t *testing.T) {
	const whole = `{"name":"caf\u00e9 \"é\"","min":-1,"ratio":1.5e3,"ok":true}`
	for end := range len(whole) {
		if err := decode([]byte(whole[:end]), new(struct{})); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: got %v, want an unexpected EOF", whole[:end], err)
		}
	}
	for _, invalid := range []string{`{"a":x`, `{}}`, `<html>`} {
		if err := decode([]byte(invalid), new(struct{})); err == nil || errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: got %v, want a syntax error", invalid, err)
		}
	}
}
