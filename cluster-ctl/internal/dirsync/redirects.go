package dirsync

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"

	redirects "github.com/ipfs/go-ipfs-redirects-file"
)

const redirectsFile = "_redirects"

// checkRedirects fails if gateways would answer with an error instead of applying the site's redirectsFile.
func (r *run) checkRedirects() error {
	if r.Publish == "" || !r.tree.hasTop(redirectsFile) {
		return nil
	}
	err := r.parseRedirects()
	if err == nil || errors.Is(err, fs.ErrNotExist) { // the run starts over
		return err
	}
	return refusef("gateways cannot use %s, so nothing was stored or published: %v; correct the file", redirectsFile, err)
}

func (r *run) parseRedirects() error {
	name := filepath.Join(r.Path, redirectsFile)
	if info, err := os.Lstat(name); err != nil {
		return err
	} else if !info.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	rules, err := redirects.Parse(file)
	for _, rule := range rules {
		hasPlaceholder := strings.HasPrefix(rule.To, "/") && strings.Contains(rule.To, ":")
		if rule.Status >= http.StatusBadRequest && !hasPlaceholder && !r.hasPage(rule.To) {
			return fmt.Errorf("the site has no file %s, which is the page for status %d of %s", rule.To, rule.Status, rule.From)
		}
	}
	return err
}

// hasPage reports whether the tree has a file at a path of the site.
func (r *run) hasPage(at string) bool {
	info, err := os.Lstat(filepath.Join(r.Path, filepath.FromSlash(path.Clean("/"+at))))
	return err == nil && info.Mode().IsRegular() && r.tree.hasAnywhere(path.Base(at))
}
