package api

import (
	"strings"
	"testing"
)

// The list of removed blocks is bounded and reports truncation.
func TestRemovedBlocksAreBounded(t *testing.T) {
	var list GCKeys
	batch := make([]RepoGCKey, MaxGCKeys/4+1)
	for range 4 {
		list.Add(batch...)
	}
	keys := list.Take()
	if last := keys[len(keys)-1].Error; len(keys) != MaxGCKeys+1 || !strings.Contains(last, "4 more blocks") {
		t.Errorf("%d keys, the last one is %q", len(keys), last)
	}
	if rest := list.Take(); rest == nil || len(rest) != 0 {
		t.Errorf("%d keys are left", len(rest))
	}
}
