package pack

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// JoinFailures is errors.Join for the errors of a compaction. The text is one line, with the first error of each kind.
func JoinFailures(errs ...error) error {
	errs = slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	if len(errs) == 0 {
		return nil
	}
	return failures(errs)
}

type failures []error

func (f failures) Unwrap() []error { return f }

func (f failures) Error() string {
	type kind struct {
		code       api.Code
		unreadable bool
	}
	var texts []string
	shown := map[kind]bool{}
	for _, err := range f {
		if k := (kind{api.CodeOf(err), errors.As(err, new(*UnreadableError))}); !shown[k] {
			texts, shown[k] = append(texts, strings.ReplaceAll(err.Error(), "\n", "; ")), true
		}
	}
	text := strings.Join(texts, "; ")
	if more := len(f) - len(texts); more > 0 {
		text += fmt.Sprintf(" (and at least %s)", english.Plural(more, "more error", ""))
	}
	return text
}
