package syntax

import (
	"strings"
	"testing"
)

func TestToken(t *testing.T) {
	for _, text := range []string{"s3cret", "s3cret\r", "s3cret\r\n", "\ufeffs3cret\n", " s3cret\u00a0"} {
		if got, err := Token(text); got != "s3cret" || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"\r", "s3cret\nother", "\xff\xfes3cret"} {
		if _, err := Token(text); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
