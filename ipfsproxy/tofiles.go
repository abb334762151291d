package ipfsproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checkToFiles rejects options that conflict with to-files.
func (c *call) checkToFiles(params api.AddParams) error {
	if !c.has("to-files") {
		return nil
	}
	switch {
	case params.OnlyHash:
		return errors.New("only-hash and to-files options are not compatible")
	case params.Wrap:
		return errors.New("wrap-with-directory and to-files options are not compatible")
	case c.text("to-files") != "" && !strings.HasPrefix(c.text("to-files"), "/"):
		return errors.New("to-files: paths must start with a leading slash")
	}
	return nil
}

// toFiles copies the added roots into this peer's MFS.
func (p *proxy) toFiles(ctx context.Context, to string, roots []api.AddedOutput) error {
	to = cmp.Or(to, "/")
	isDir, at := strings.HasSuffix(to, "/"), path.Clean(to)
	for i, root := range roots {
		if root.Name == "" || root.Name == root.Cid.String() {
			return errors.New("to-files: cannot add unnamed files to MFS")
		}
		target := at
		switch {
		case isDir:
			if err := p.checkDirectory(ctx, at); err != nil {
				return err
			}
			target = path.Join(at, path.Base(root.Name))
		case i > 0:
			return fmt.Errorf("to-files: MFS destination is a file: only one entry can be copied to %q", at)
		}
		if _, err := p.callNode(ctx, "files/cp", "/ipfs/"+root.Cid.String(), target); err != nil {
			return fmt.Errorf("to-files: cannot put node in path %q: %w", target, err)
		}
	}
	return nil
}

func (p *proxy) checkDirectory(ctx context.Context, at string) error {
	shown := strings.TrimSuffix(at, "/") + "/"
	body, err := p.callNode(ctx, "files/stat", at)
	if err != nil {
		return fmt.Errorf("to-files: MFS destination directory %q does not exist: %w", shown, err)
	}
	var found struct{ Type string }
	if err := json.Unmarshal(body, &found); err != nil {
		return fmt.Errorf("decode IPFS node response: %w", err)
	}
	if found.Type != "directory" {
		return fmt.Errorf("to-files: MFS destination %q is not a directory", shown)
	}
	return nil
}
