package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
)

// padding is what the lines of a PEM block have if it was copied from YAML, a mail or a web page.
var padding = regexp.MustCompile(`(?m)^[\t\p{Zs}]+|[\t\p{Zs}]+$`)

// ReadPEM returns the text of a PEM file, as NewReader does, with its lines trimmed. It removes every byte order
// mark, because concatenated files have several, and each would hide the block after it.
func ReadPEM(path string) ([]byte, error) {
	data, err := os.ReadFile(existing(path))
	if err != nil {
		return nil, err
	}
	if data, err = io.ReadAll(NewReader(bytes.NewReader(data))); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return padding.ReplaceAll(bytes.ReplaceAll(data, []byte("\ufeff"), nil), nil), nil
}
