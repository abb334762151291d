package adder

import (
	"slices"
	"testing"

	"github.com/ipfs/boxo/files"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestEachRootFollowsItsChildren(t *testing.T) {
	w := newWorld(1, first, second)
	up := upload(t, dir(map[string]files.Node{
		"a":     dir(map[string]files.Node{"1": file([]byte("1"))}),
		"c.txt": file([]byte("c")),
		"z":     dir(map[string]files.Node{"sub": dir(map[string]files.Node{"2": file([]byte("2"))})}),
	}))
	var names, roots []string
	err := w.adder(Config{}).Add(t.Context(), up, api.NewAddParams(), func(out api.AddedOutput) error {
		names = append(names, out.Name)
		if out.Copies == 2 && len(w.pins) == 3 {
			roots = append(roots, out.Name)
		}
		return nil
	})
	if want := []string{"a/1", "a", "c.txt", "z/sub/2", "z/sub", "z"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("outputs %q, want %q: %v", names, want, err)
	}
	if want := []string{"a", "c.txt", "z"}; !slices.Equal(roots, want) {
		t.Errorf("%q were pinned with two copies when they were emitted, want %q", roots, want)
	}
}
