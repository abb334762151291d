package dirsync

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"path"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
)

// scanner builds a tree. It implements filetree.Visitor.
type scanner struct {
	tree    *tree
	builder dagbuild.Builder
	entries []dagbuild.Entry // of the current directory
	path    string           // of the current file; "" between files
	offset  uint64           // of its next leaf
	read    uint64           // bytes of all files
	leaf    bool             // the last block has no links

	olderThan time.Time // see tree.older; zero lists no file
	copySince time.Time
	copying   bool  // the current file goes into the spool
	copied    int64 // bytes
}

// maxCopiedBytes bounds the file content in the spool.
const maxCopiedBytes = 256 << 20

// scan reads the files once. The caller must close the spool of the result.
// Files written after copySince, unless that is zero, are copied into the spool, so that they may vanish.
func scan(ctx context.Context, o Options, format *dagbuild.Format, copySince time.Time) (*tree, error) {
	spool, err := newSpool()
	if err != nil {
		return nil, err
	}
	s := &scanner{tree: &tree{spool: spool, seed: maphash.MakeSeed()}, copySince: copySince, olderThan: o.Saved.unknownAt}
	s.builder = dagbuild.Builder{Format: format, Put: func(c cid.Cid, data []byte) error {
		if err := s.put(c, data); err != nil {
			return err
		}
		o.Progress(Progress{Done: s.read, Blocks: spool.count})
		return context.Cause(ctx)
	}}
	if s.tree.Report, err = filetree.Walk(ctx, o.Path, "root", filetree.Options{Hidden: o.Hidden, Ignore: o.Ignore, Include: o.Include, Settle: o.Settle, Writers: o.Writers}, s); err == nil {
		s.tree.root, s.tree.size, err = s.entries[0].Cid, s.entries[0].Size, s.tree.index()
	}
	if err != nil {
		spool.close()
		return nil, localError(err)
	}
	return s.tree, nil
}

// localError rewords an error of filetree, which speaks of an add. The result has a cause, unlike the error of a peer.
func localError(err error) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	return api.Errorf(e.Code, "cannot sync: %w", cmp.Or(e.Err, err))
}

func (s *scanner) File(name string, file *filetree.File) error {
	s.path, s.offset, s.copying = file.Name(), 0, false
	if !s.copySince.IsZero() {
		if info, err := file.Stat(); err == nil && info.ModTime().After(s.copySince) && s.copied+info.Size() <= maxCopiedBytes {
			s.copying, s.copied = true, s.copied+info.Size()
		}
	}
	if !s.olderThan.IsZero() {
		below, inDirectory := strings.CutPrefix(name, "root/")
		if info, err := file.Stat(); err == nil && inDirectory && info.ModTime().Before(s.olderThan) {
			s.tree.older = append(s.tree.older, below)
		}
	}
	link, err := s.builder.File(file, dagbuild.Stat{})
	s.path = ""
	s.tree.hasContent = s.tree.hasContent || s.offset > 0 && !strings.Contains(name, "/.")
	s.tree.hasIndex = s.tree.hasIndex || s.offset > 0 && name == "root/"+indexPage
	s.tree.files++
	return s.addEntry(name, link, err)
}

func (s *scanner) Symlink(name, target string) error {
	link, err := s.builder.Symlink(target, dagbuild.Stat{})
	s.tree.files++
	return s.addEntry(name, link, err)
}

func (s *scanner) Directory(name string, entries int, visitEntries func() error) error {
	parent := s.entries
	s.entries = make([]dagbuild.Entry, 0, entries)
	if err := visitEntries(); err != nil {
		return err
	}
	link, err := s.builder.Directory(s.entries, dagbuild.Stat{})
	s.entries = parent
	return s.addEntry(name, link, err)
}

// addEntry adds what has just been built to the current directory, unless that has failed.
func (s *scanner) addEntry(name string, link dagbuild.Link, err error) error {
	if err != nil {
		return err
	}
	t, atTop, name := s.tree, strings.Count(name, "/") == 1, strings.Clone(path.Base(name))
	if atTop && (name == redirectsFile || strings.HasPrefix(name, ".")) {
		t.topNames = append(t.topNames, name)
	}
	s.entries = append(s.entries, dagbuild.Entry{Name: name, Link: link})
	t.names = append(t.names, maphash.Comparable(t.seed, nameKind{name, s.leaf}))
	return nil
}

func (s *scanner) put(c cid.Cid, data []byte) error {
	r, leaf := recipe{cid: c, head: data}, c.Type() == cid.Raw || dag.IsDataOnly(data, len(data))
	if leaf && s.path != "" {
		content, err := dagbuild.Content(c, data)
		if err != nil {
			return err
		}
		start := bytes.Index(data, content)
		r.head, r.tail = data[:start], data[start+len(content):]
		r.path, r.offset, r.length = s.path, s.offset, uint64(len(content))
		s.offset, s.read = s.offset+r.length, s.read+r.length
		if s.copying {
			r = recipe{cid: c, head: data, path: s.path}
		}
	}
	s.leaf = leaf
	return s.tree.spool.append(r)
}
