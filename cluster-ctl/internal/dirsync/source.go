package dirsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
)

const (
	indexPage = "index.html"
	// lookupTimeout bounds a look into a live version, whose holders may be lost.
	lookupTimeout = 10 * time.Second
)

// doubt says why a tree that looks unmounted, unbuilt or partly written must not replace what is live.
type doubt struct {
	reason    string // "" if there is no doubt
	versions  bool   // some would have been retired
	published bool   // the published name would have left its target
}

// checkSource compares the tree with the target of the published name, and with the versions that it follows or
// would retire. The previous version alone does not suffice, because an earlier run may have doubted that too.
func (r *run) checkSource(ctx context.Context, pins []api.SyncVersion) (d doubt, err error) {
	if r.Force {
		return d, nil
	}
	if r.tree.files == 0 && r.result.Previous.Defined() && r.result.Previous != r.result.Cid {
		return d, ErrEmpty
	}
	retiring := slices.DeleteFunc(r.surplus(pins, r.result.Cid), func(v api.SyncVersion) bool { return !v.Retired })
	replaced := []string{strings.TrimSuffix(string(r.published), "/")}
	if r.result.Previous.Defined() {
		replaced = append(replaced, "/ipfs/"+r.result.Previous.String())
	}
	for _, v := range retiring {
		replaced = append(replaced, "/ipfs/"+v.Cid.String())
	}
	for i, live := range slices.Compact(replaced) {
		if live == "" || live == "/ipfs/"+r.result.Cid.String() {
			continue
		}
		if reason, err := r.compareSource(ctx, live); reason != "" || err != nil {
			return doubt{reason: reason, versions: len(retiring) > 0, published: i == 0}, err
		}
	}
	return d, nil
}

// compareSource returns why the tree must not replace the content at a path, or "".
func (r *run) compareSource(ctx context.Context, live string) (reason string, _ error) {
	switch t := r.tree; {
	case t.files == 0:
		return "the directory has no files", nil
	case t.Changed || r.resizedWhileOpen(ctx, live):
		return "files are still being written", nil
	case r.deleted || t.files < r.mostFiles/2 && t.bytes < r.mostBytes/2:
		return "files were deleted or replaced during the run", nil
	case !t.hasContent && r.mayHaveContent(ctx, live):
		return "the source has only empty files, dot files and links, unlike " + live, nil
	}
	for _, at := range r.tree.Vanished {
		switch entry, err := r.lookUp(ctx, live+"/"+filetree.Below(r.Path, at)); {
		case err != nil:
			return fmt.Sprintf("%q vanished during the run, and may be part of %s (%v)", at, live, err), r.passing(err)
		case entry.Cid.Defined():
			return fmt.Sprintf("%q is part of %s and vanished during the run", at, live), nil
		}
	}
	if r.tree.hasIndex {
		return "", nil
	}
	entry, err := r.lookUp(ctx, live+"/"+indexPage)
	if entry.Type == api.EntryFile && entry.Size > 0 {
		return fmt.Sprintf("the source looks unbuilt: %s is missing, empty or a link, unlike in %s", indexPage, live), nil
	}
	return "", r.passing(err) // a version that stays unreadable must not prevent its repair
}

// resizedWhileOpen reports whether a file that is open for writing may have another size than at a path. One of the
// same size is rather a database or a quiet log than a partial copy.
func (r *run) resizedWhileOpen(ctx context.Context, live string) bool {
	return slices.ContainsFunc(r.tree.Open, func(file filetree.OpenFile) bool {
		entry, err := r.lookUp(ctx, path.Join(live, filetree.Below(r.Path, file.Path)))
		return err != nil || entry.Size != uint64(file.Size)
	})
}

// passing returns the error of a lookup if another attempt is worthwhile, and otherwise nil.
func (r *run) passing(err error) error {
	if code := api.CodeOf(err); r.failures < 2 && (code == api.CodeUnavailable || code == api.CodeRateLimited) {
		return err
	}
	return nil
}

// reportDoubt says what the run leaves undone.
func (r *run) reportDoubt() {
	var kept []string
	if r.doubt.published {
		r.result.Published = ""
		kept = append(kept, fmt.Sprintf("this version is not published as %s", r.Publish))
	}
	if r.doubt.versions {
		kept = append(kept, "no earlier version is retired")
	}
	warning := ""
	if len(kept) > 0 {
		warning = fmt.Sprintf("%s, so %s; check the source, --hidden and --ignore, or repeat with --force", r.doubt.reason, strings.Join(kept, ", and "))
	}
	r.warn(cmp.Or(warning, r.doubt.reason))
}

// lookUp returns the zero entry if there is none at the path.
func (r *run) lookUp(ctx context.Context, at string) (api.Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	entry, err := r.cluster.Stat(ctx, at)
	if errors.Is(err, api.ErrNotFound) {
		return api.Entry{}, nil
	}
	return entry, err
}

// mayHaveContent is tree.hasContent for a path in the cluster, and true if that cannot be read.
func (r *run) mayHaveContent(ctx context.Context, at string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for entry, err := range r.cluster.List(ctx, at, api.Page{}) {
		switch {
		case err != nil:
			return true
		case strings.HasPrefix(entry.Name, "."), entry.Type == api.EntrySymlink, entry.Type == api.EntryFile && entry.Size == 0:
		case entry.Type != api.EntryDirectory || r.mayHaveContent(ctx, at+"/"+entry.Name):
			return true
		}
	}
	return false
}
