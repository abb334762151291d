package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// ReadPEM returns the text of a PEM file, as NewReader does. It removes every byte order mark, because
// concatenated files have several, and each would hide the block after it.
func ReadPEM(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if data, err = io.ReadAll(NewReader(bytes.NewReader(data))); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return bytes.ReplaceAll(data, []byte("\ufeff"), nil), nil
}
