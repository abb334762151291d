package ipfsproxy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// addOptions are the options of add, except "mode", which can be a number or a word (see fileMode).
var addOptions = append([]option{
	{"recursive", "r", boolOpt}, {"dereference-args", "", boolOpt}, {"dereference-symlinks", "", boolOpt},
	{"stdin-name", "", stringOpt}, {"hidden", "H", boolOpt}, {"ignore-rules-path", "", stringOpt}, {"empty-dirs", "E", boolOpt},
	{"quiet", "q", boolOpt}, {"quieter", "Q", boolOpt}, {"silent", "", boolOpt}, {"progress", "p", boolOpt},
	{"only-hash", "n", boolOpt}, {"wrap-with-directory", "w", boolOpt}, {"pin", "", boolOpt}, {"pin-name", "", stringOpt},
	{"to-files", "", stringOpt}, {"cid-version", "", intOpt}, {"hash", "", stringOpt}, {"raw-leaves", "", boolOpt},
	{"chunker", "s", stringOpt}, {"trickle", "t", boolOpt},
	{"max-file-links", "", intOpt}, {"max-directory-links", "", intOpt}, {"max-hamt-fanout", "", intOpt},
	{"inline", "", boolOpt}, {"inline-limit", "", intOpt}, {"nocopy", "", boolOpt}, {"fscache", "", boolOpt},
	{"preserve-mode", "", boolOpt}, {"preserve-mtime", "", boolOpt}, {"mtime", "", int64Opt}, {"mtime-nsecs", "", uintOpt},
	{"no-pin", "", boolOpt}, {"local", "", boolOpt}, {"shard", "", boolOpt},
}, fastProvide...)

// addEvent is one output of add: an added file or directory, or a progress update.
type addEvent struct {
	Name       string
	Hash       string `json:",omitempty"`
	Bytes      uint64 `json:",omitempty"`
	Size       string `json:",omitempty"`
	Mode       string `json:",omitempty"`
	Mtime      int64  `json:",omitempty"`
	MtimeNsecs int    `json:",omitempty"`
	Warning    string `json:",omitempty" xml:",omitempty"` // not in Kubo; see api.AddedOutput
}

// text is our own format: Kubo has no text encoder for add events.
func (v addEvent) text() string {
	if v.Hash == "" {
		return ""
	}
	return fmt.Sprintf("added %s %s\n", v.Hash, v.Name)
}

// add builds the DAG with the cluster's adder, so the blocks are on the allocated peers by the time
// the root's event is sent.
func (p *proxy) add(ctx context.Context, c *call, a *response) error {
	params, err := c.addParams(p.deps.Wall(), p.importSettings(ctx))
	if err != nil {
		return err
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	silent := c.flag("silent", false)
	var roots []api.AddedOutput // for --to-files
	err = p.deps.Adder.Add(ctx, c.upload, params, func(out api.AddedOutput) error {
		if c.has("to-files") && out.Cid.Defined() && !strings.Contains(out.Name, "/") {
			roots = append(roots, out)
		}
		if out.Cid.Defined() {
			a.warn(out.Warning)
		}
		if silent {
			return nil
		}
		event := addEvent{Name: out.Name, Warning: out.Warning}
		if out.Cid.Defined() {
			event.Hash, event.Size = enc.encode(out.Cid.Cid), strconv.FormatUint(out.Size, 10)
		} else {
			event.Bytes = out.Bytes
		}
		if out.Mode != 0 {
			event.Mode = "0" + strconv.FormatUint(uint64(out.Mode), 8)
		}
		if !out.Mtime.IsZero() {
			event.Mtime, event.MtimeNsecs = out.Mtime.Unix(), out.Mtime.Nanosecond()
		}
		return a.emit(event)
	})
	if err != nil {
		return err
	}
	if err := p.toFiles(ctx, c.text("to-files"), roots); err != nil {
		return errors.Join(a.sendCompleted(), err) // the add itself succeeded
	}
	return nil
}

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
