package cliutil

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// ErrURL is the error of Open for a URL.
var ErrURL = errors.New("expected a file, not a URL")

// Open opens the file that an argument names. Its errors do not quote a URL or
// user:password@host, which can contain credentials.
func Open(name string) (*os.File, error) {
	file, err := os.Open(name)
	var failed *fs.PathError
	switch {
	case !errors.As(err, &failed):
	case strings.Contains(name, "://"):
		return nil, ErrURL
	case strings.Contains(name, ":") && strings.Contains(name, "@"):
		failed.Path = syntax.Redact(name)
	}
	return file, err
}
