package follow

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestLongErrorKeepsCauseAndRemedy(t *testing.T) {
	text := errorText("default", errors.New("cause: "+strings.Repeat("€", 500)+"; the remedy"))
	if len(text) > maxErrorBytes || !utf8.ValidString(text) || !strings.HasPrefix(text, "cause: ") || !strings.HasSuffix(text, "; the remedy") {
		t.Errorf("%d bytes: %q", len(text), text)
	}
}

func TestErrorOfACustomerHasNoRemedyOfAnOperator(t *testing.T) {
	if text := errorText("acme", errors.New("no space; free some space or add a disk")); text != "no space; contact the operator" {
		t.Error(text)
	}
}
