package fencefs

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// An exceeded quota is reported like a full disk.
func TestNoSpace(t *testing.T) {
	for cause, want := range map[error]api.Code{syscall.ENOSPC: api.CodeNoSpace, syscall.EDQUOT: api.CodeNoSpace, syscall.EIO: api.CodeInternal} {
		err := NoSpace("data", fmt.Errorf("write: %w", cause))
		if got := api.CodeOf(err); got != want || !errors.Is(err, cause) {
			t.Errorf("%v has code %s, want %s", err, got, want)
		}
	}
}
