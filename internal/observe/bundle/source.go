package bundle

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	maxFileBytes  = 4 << 20
	sourceTimeout = 8 * time.Second
)

// Files is a stream of files that ends at its first error.
type Files = iter.Seq2[api.BundleFile, error]

// Source produces one file.
type Source struct {
	name  string
	write func(context.Context, io.Writer) error
	text  bool // URLs in it are redacted
}

// Text returns the source of a text file.
func Text(name string, write func(context.Context, io.Writer) error) Source {
	return Source{name: name, write: write, text: true}
}

// JSON returns the source of a JSON file.
func JSON[T any](name string, get func(context.Context) (T, error)) Source {
	return Text(name, func(ctx context.Context, w io.Writer) error {
		value, err := get(ctx)
		if err != nil {
			return err
		}
		encoder := json.NewEncoder(w)
		encoder.SetIndent("", "  ")
		encoder.SetEscapeHTML(false)
		return encoder.Encode(value)
	})
}

// Value is JSON for a function that cannot fail.
func Value[T any](name string, get func() T) Source {
	return JSON(name, func(context.Context) (T, error) { return get(), nil })
}

// If returns a source that fails with the error of check, if there is one.
func (s Source) If(check func() error) Source {
	write := s.write
	s.write = func(ctx context.Context, w io.Writer) error {
		if err := check(); err != nil {
			return err
		}
		return write(ctx, w)
	}
	return s
}

func (s Source) read(ctx context.Context) api.BundleFile {
	var out bytes.Buffer
	switch err := s.write(ctx, &out); {
	case err != nil:
		return api.BundleFile{Name: s.name, Error: err.Error()}
	case out.Len() > maxFileBytes:
		return api.BundleFile{Name: s.name, Error: fmt.Sprintf("it has %d bytes, and the limit is %d", out.Len(), maxFileBytes)}
	case s.text:
		return api.BundleFile{Name: s.name, Data: redactURLs(out.Bytes())}
	}
	return api.BundleFile{Name: s.name, Data: out.Bytes()}
}

// Read runs the sources concurrently. It abandons one that hangs, because a deadlock may be what the
// bundle is meant to show.
func Read(ctx context.Context, sources ...Source) Files {
	return func(yield func(api.BundleFile, error) bool) {
		ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
		defer cancel()
		results := make([]chan api.BundleFile, len(sources))
		for i, source := range sources {
			results[i] = make(chan api.BundleFile, 1)
			go func() { results[i] <- source.read(ctx) }()
		}
		for i, result := range results {
			file := api.BundleFile{Name: sources[i].name, Error: fmt.Sprintf("it was not ready within %s", sourceTimeout)}
			select {
			case file = <-result:
			case <-ctx.Done():
				if len(result) > 0 {
					file = <-result
				}
			}
			if !yield(file, nil) {
				return
			}
		}
	}
}
