package dirsync

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checkUnknownRules fails if the previous version, whose rules were not saved, seems to have had other ones than
// this run: it lacks a file that is older than itself, or has a dot file that this run leaves out.
func (r *run) checkUnknownRules(ctx context.Context) error {
	if r.Saved.unknownAt.IsZero() || r.result.Previous == r.result.Cid {
		return nil
	}
	slices.Sort(r.tree.older)
	reason, err := r.compareSelection(ctx, "", r.tree.older)
	if reason == "" {
		return r.passing(err)
	}
	return refusef("%s, and the options of that sync were not saved, so nothing was stored; "+
		"repeat its --ignore, --ignore-rules-path and --hidden, or use --replace-options with all options that the name is to have", reason)
}

// compareSelection compares a directory of the previous version with older, the sorted paths of tree.older below it.
func (r *run) compareSelection(ctx context.Context, dir string, older []string) (reason string, _ error) {
	had := map[string]api.Entry{}
	for entry, err := range r.cluster.List(ctx, path.Join("/ipfs", r.result.Previous.String(), dir), api.Page{}) {
		if err != nil {
			return "", err
		}
		if had[entry.Name] = entry; dir == "" && r.dropsDotFile(entry.Name) {
			return fmt.Sprintf("the previous version has %q, which this run leaves out", entry.Name), nil
		}
	}
	for len(older) > 0 {
		name, _, _ := strings.Cut(strings.TrimPrefix(older[0], dir), "/")
		end := 1
		for end < len(older) && strings.HasPrefix(older[end], dir+name+"/") {
			end++
		}
		switch entry, found := had[name]; {
		case !found:
			return fmt.Sprintf("the previous version lacks %q, although that file is older", older[0]), nil
		case entry.Type == api.EntryDirectory && older[0] != dir+name && r.tree.find(entry.Cid.Cid) == nil:
			if reason, err := r.compareSelection(ctx, dir+name+"/", older[:end]); reason != "" || err != nil {
				return reason, err
			}
		}
		older = older[end:]
	}
	return "", nil
}

// dropsDotFile reports whether an entry of the source's root is left out because --hidden is not given.
func (r *run) dropsDotFile(name string) bool {
	if r.Hidden || !strings.HasPrefix(name, ".") || !filepath.IsLocal(name) || r.tree.hasTop(name) {
		return false
	}
	_, err := os.Lstat(filepath.Join(r.Path, name))
	return err == nil
}
