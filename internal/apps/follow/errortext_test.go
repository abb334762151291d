package follow

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestLongErrorKeepsCauseAndRemedy(t *testing.T) {
	text := errorText(errors.New("cause: " + strings.Repeat("€", 500) + "; the remedy"))
	if len(text) > maxErrorBytes || !utf8.ValidString(text) || !strings.HasPrefix(text, "cause: ") || !strings.HasSuffix(text, "; the remedy") {
		t.Errorf("%d bytes: %q", len(text), text)
	}
}
