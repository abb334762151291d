package textfile

import (
	"fmt"
	"io"
	"os"
)

// ReadVerbatim is ReadFile for a format in which carriage returns have a meaning. It keeps them.
func ReadVerbatim(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", withoutPath(err)
	}
	defer file.Close()
	text, err := open(file)
	if err != nil {
		return "", withoutPath(err)
	}
	data, err := io.ReadAll(io.LimitReader(onlyUTF8(text), MaxFileSize+1))
	if len(data) > MaxFileSize {
		return "", fmt.Errorf("the file has more than %d bytes", MaxFileSize)
	}
	return string(data), withoutPath(err)
}
