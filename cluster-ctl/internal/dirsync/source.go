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
	doubtAdvice   = "check the source, --hidden and --ignore, or repeat with --force"
)

// checkSource returns why a tree that looks unmounted, unbuilt, shrunken or partly written must not replace what is
// live, or "". It compares the tree with the target of the published name, the previous version, the last one that
// was accepted, and those that it would retire. A run that is to publish such a tree fails.
func (r *run) checkSource(ctx context.Context, pins []api.SyncVersion) (doubt string, _ error) {
	if r.Force {
		return "", nil
	}
	if r.tree.files == 0 && r.result.Previous.Defined() && r.result.Previous != r.result.Cid {
		return "", ErrEmpty
	}
	accepted, err := r.lastAccepted(ctx, pins)
	if err != nil {
		return "", err
	}
	target := strings.TrimSuffix(string(r.published), "/")
	if r.Publish != "" {
		target = cmp.Or(target, pathOf(accepted))
	}
	replaced := []string{target, pathOf(r.result.Previous), pathOf(accepted)}
	for _, v := range r.surplus(pins, r.result.Cid) {
		if v.Retired {
			replaced = append(replaced, pathOf(v.Cid))
		}
	}
	// Older versions may be larger than the accepted one, unless that was in doubt without getting the mark.
	allSizes := accepted == r.result.Cid || !hasRoomForMark(r.Params.Metadata)
	seen := map[string]bool{"": true, pathOf(r.result.Cid): true}
	for _, live := range replaced {
		if seen[live] {
			continue
		}
		seen[live] = true
		doubt, err := r.compareSource(ctx, live)
		if doubt == "" && err == nil && (live == target || r.Keep > 0 && (live == pathOf(accepted) || allSizes)) {
			doubt, err = r.shrunk(ctx, live)
		}
		if doubt != "" && err == nil && live == target {
			err = refusef("%s, so nothing was stored or published; %s", doubt, doubtAdvice)
		}
		if doubt != "" || err != nil {
			return doubt, err
		}
	}
	return "", nil
}

// pathOf returns "" for an undefined CID.
func pathOf(c api.Cid) string {
	if !c.Defined() {
		return ""
	}
	return "/ipfs/" + c.String()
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
	if r.doubt != "" && r.Keep > 0 {
		r.warn(r.doubt + ", so no earlier version is retired; " + doubtAdvice)
	} else {
		r.warn(r.doubt)
	}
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
