package adder

import (
	"context"
	"io"
	"mime/multipart"
	"os"
	"path"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

// progressBytes is the number of bytes read between two progress outputs.
const progressBytes = 256 << 10

// importer builds UnixFS DAGs from an upload, with the same CIDs as ipfs add.
type importer struct {
	plan    plan
	put     func(cid.Cid, []byte) error
	out     *outputs
	memory  *reservation
	entries entryStore

	mode  os.FileMode // mode and mtime that the client sent for the current top-level entry
	mtime time.Time
}

type link = dagbuild.Link

func (im *importer) builder() dagbuild.Builder {
	return dagbuild.Builder{Format: &im.plan.format, Put: im.put}
}

// run imports an upload and collects the outputs of its roots: the wrapping directory with Wrap,
// otherwise every top-level entry.
func (im *importer) run(ctx context.Context, upload *multipart.Reader) error {
	top, err := files.NewFileFromPartReader(upload, "multipart/form-data")
	if err != nil {
		return err
	}
	wrapper, count := im.newDirectory(top), 0
	entries := top.Entries()
	for entries.Next() {
		count++
		if im.plan.params.Wrap {
			if err := im.addChild(ctx, wrapper, "", entries.Name(), entries.Node(), 1); err != nil {
				return err
			}
			continue
		}
		if count > 1 && im.plan.params.InShards() {
			return errSeveralRoots()
		}
		im.mode, im.mtime = entries.Node().Mode(), entries.Node().ModTime()
		root, err := im.addRoot(ctx, entries.Name(), entries.Node())
		if err != nil {
			return err
		}
		if err := im.out.root(root); err != nil {
			return err
		}
	}
	if err := entries.Err(); err != nil {
		return err
	}
	if count == 0 {
		return api.Errorf(api.CodeInvalid, "upload has no file; send at least one multipart/form-data part with a file name")
	}
	if !im.plan.params.Wrap {
		return nil
	}
	l, err := im.finishDirectory(wrapper, "")
	if err != nil {
		return err
	}
	return im.out.root(im.output("", l))
}

func (im *importer) addRoot(ctx context.Context, name string, node files.Node) (api.AddedOutput, error) {
	if dir, ok := node.(files.Directory); ok {
		tree := im.newDirectory(dir)
		if err := im.addEntries(ctx, tree, name, dir.Entries(), 1); err != nil {
			return api.AddedOutput{}, err
		}
		l, err := im.finishDirectory(tree, name)
		return im.output(name, l), err
	}
	l, err := im.addLeaf(ctx, name, node)
	if err != nil {
		return api.AddedOutput{}, err
	}
	if name == "" {
		name = l.Cid.String()
	}
	return im.output(name, l), nil
}

func (im *importer) addEntries(ctx context.Context, into *directory, at string, entries files.DirIterator, depth int) error {
	if depth > api.MaxAddDepth {
		return api.ErrTooDeep
	}
	for entries.Next() {
		if err := im.addChild(ctx, into, at, entries.Name(), entries.Node(), depth); err != nil {
			return err
		}
	}
	return entries.Err()
}

// addChild adds one directory entry. An unnamed file is named after its CID.
func (im *importer) addChild(ctx context.Context, into *directory, at, name string, node files.Node, depth int) error {
	full := path.Join(at, name)
	if from, ok := node.(files.Directory); ok {
		entries := &peekIterator{DirIterator: from.Entries()}
		if im.plan.params.Unixfs.NoEmptyFolders && !entries.peek() {
			return entries.Err()
		}
		if err := im.memory.acquire(bytesPerEntry + len(name)); err != nil {
			return err
		}
		child, err := into.child(name, full, func() *directory { return im.newDirectory(from) })
		if err != nil {
			return err
		}
		return im.addEntries(ctx, child, full, entries, depth+1)
	}
	l, err := im.addLeaf(ctx, full, node)
	if err != nil {
		return err
	}
	if name == "" {
		name = l.Cid.String()
		full = path.Join(at, name)
	}
	if err := im.entries.reserve(name); err != nil {
		return err
	}
	if err := into.add(name, full, l); err != nil {
		return err
	}
	return im.out.entry(im.output(full, l))
}

// addLeaf imports a file or a symbolic link. It does not close node: after an error, that would read
// the rest of the file before the client learns of it.
func (im *importer) addLeaf(ctx context.Context, name string, node files.Node) (link, error) {
	if err := ctx.Err(); err != nil {
		return link{}, err
	}
	switch node := node.(type) {
	case *files.Symlink:
		return im.builder().Symlink(node.Target, im.stat(node))
	case files.File:
		var from io.Reader = node
		if im.plan.params.Progress {
			from = &progressReader{from: node, name: name, emit: func(o api.AddedOutput) error {
				o.Mode, o.Mtime = im.mode, im.mtime
				return im.out.emit(o)
			}}
		}
		return im.builder().File(from, im.stat(node))
	}
	return link{}, api.Errorf(api.CodeInvalid, "%q is not a file, a directory or a symbolic link", name)
}

// peekIterator is a DirIterator that can check for a first entry without consuming it.
type peekIterator struct {
	files.DirIterator
	peeked, hasFirst bool // peek was called, and its result
}

func (p *peekIterator) peek() bool {
	p.peeked, p.hasFirst = true, p.DirIterator.Next()
	return p.hasFirst
}

// Next advances to the next entry.
func (p *peekIterator) Next() bool {
	if p.peeked {
		p.peeked = false
		return p.hasFirst
	}
	return p.DirIterator.Next()
}

// stat returns the mode and modification time to store for a file or directory.
func (im *importer) stat(node files.Node) dagbuild.Stat {
	u := im.plan.params.Unixfs
	mode, mtime := u.Mode, u.Mtime
	if u.KeepMode && mode == 0 {
		mode = node.Mode()
	}
	if u.KeepMtime && mtime.IsZero() {
		mtime = node.ModTime()
	}
	return dagbuild.Stat{Mode: mode, Mtime: mtime}
}

func (im *importer) output(name string, l link) api.AddedOutput {
	return api.AddedOutput{Name: name, Cid: api.NewCid(l.Cid), Size: l.Size, Mode: im.mode, Mtime: im.mtime}
}

// progressReader emits progress outputs while a file is read.
type progressReader struct {
	from           io.Reader
	name           string
	emit           func(api.AddedOutput) error
	read, reported uint64
}

func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.read += uint64(n)
	if r.read-r.reported >= progressBytes || err == io.EOF {
		r.reported = r.read
		if failed := r.emit(api.AddedOutput{Name: r.name, Bytes: r.read}); failed != nil {
			return n, failed
		}
	}
	return n, err
}
