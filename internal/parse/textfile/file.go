package textfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf8"
)

// MaxFileSize is the most bytes of text that ReadFile returns; a longer file is an error.
const MaxFileSize = 16 << 20

// ReadFile returns the text of a small file, as NewReader does.
// Its errors contain neither the path nor any of the text: a variable that should name a file
// of secrets may hold the secret itself.
func ReadFile(path string) (string, error) {
	file, err := os.Open(existing(path))
	if err != nil {
		return "", withoutPath(err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(NewReader(file), MaxFileSize+1))
	if err != nil {
		return "", withoutPath(err)
	}
	if len(data) > MaxFileSize {
		return "", fmt.Errorf("the file has more than %d bytes", MaxFileSize)
	}
	return strings.ReplaceAll(string(data), "\n\ufeff", "\n"), nil // concatenated files each have a byte order mark
}

// existing returns path, or if nothing is there, path without the spaces or carriage return that a variable may end in.
func existing(path string) string {
	if trimmed := strings.TrimSpace(path); trimmed != path {
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			return trimmed
		}
	}
	return path
}

func withoutPath(err error) error {
	var failed *fs.PathError
	if errors.As(err, &failed) {
		return fmt.Errorf("cannot read the file: %w", failed.Err)
	}
	return err
}

// Position returns the line and the column of a byte offset, both counted from 1.
func Position(text string, offset int) (line, column int) {
	before := text[:max(0, min(offset, len(text)))]
	return 1 + strings.Count(before, "\n"), 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
}
