package textfile

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// maxAccentedRun is the most non-ASCII bytes in a row that text in a Western language has.
// Cyrillic, Greek and East Asian encodings have longer runs.
const maxAccentedRun = 3

// FromWindows1252 decodes text that is not valid UTF-8 as Windows-1252, and returns it as UTF-8. It
// refuses text that looks like another encoding or like corrupt UTF-8.
func FromWindows1252(text []byte) ([]byte, error) {
	refusal := errors.New("the text is neither UTF-8 nor Windows-1252; save the file as UTF-8")
	run := 0
	for i, b := range text {
		if run++; b < utf8.RuneSelf {
			run = 0
		}
		if _, size := utf8.DecodeRune(text[i:]); size > 1 || run > maxAccentedRun {
			return nil, refusal
		}
	}
	decoded, err := charmap.Windows1252.NewDecoder().Bytes(text)
	if err != nil || bytes.ContainsRune(decoded, utf8.RuneError) {
		return nil, refusal
	}
	return decoded, nil
}
