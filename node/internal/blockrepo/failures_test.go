package blockrepo

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// The errors of a compaction stay one line, and each unreadable block is recorded and reported once.
func TestCompactionFailures(t *testing.T) {
	onMachine(t, func(m *machine) {
		m.open("/a")
		m.write(3)
		var failed []error
		for i := range m.blocks {
			key, _ := numbered(i)
			failed = append(failed, &pack.UnreadableError{Block: key, Err: pack.ErrHashMismatch}, api.Errorf(api.CodeNoSpace, "make room"))
		}
		for _, unreadable := range []int{1, 0} {
			err := m.store.corrupt.RecordNewUnreadable(m.Context(), pack.JoinFailures(pack.JoinFailures(failed...), nil))
			m.expectCode(err, api.CodeNoSpace)
			if text := err.Error(); strings.Contains(text, "\n") || strings.Count(text, "make room") != 1 || strings.Count(text, "unreadable") != unreadable ||
				errors.As(err, new(*pack.UnreadableError)) != (unreadable > 0) || len(m.store.corrupt.List()) != m.blocks {
				m.Errorf("%d blocks are recorded, and the error is %q", len(m.store.corrupt.List()), text)
			}
		}
	})
}
