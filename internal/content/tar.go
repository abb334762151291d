package content

import (
	"archive/tar"
	"context"
	"io"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tarWriter writes a tree depth first, each directory before its entries.
type tarWriter struct {
	traversal
	req    *request
	out    *tar.Writer
	now    time.Time // modification time of entries that state none
	buffer []byte
}

func (r *request) writeTar(ctx context.Context, w io.Writer) error {
	t := &tarWriter{traversal: traversal{store: r.store}, req: r, out: tar.NewWriter(w), now: time.Now(), buffer: make([]byte, 128<<10)}
	if err := checkName(r.Name, ""); err != nil {
		return err
	}
	if err := t.add(ctx, r.object, ""); err != nil {
		return err
	}
	return t.out.Close()
}

// checkName refuses a name with which an archive could write outside its directory.
func checkName(name, in string) error {
	if name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") {
		return api.Errorf(api.CodeInvalid, "the directory %q has an entry named %.200q, which is not a valid file name; "+
			"download the directory as a CAR, or its entries by CID", in, name)
	}
	return nil
}

// add writes an object. below is its path below the root: empty, or such as "/a/b".
func (t *tarWriter) add(ctx context.Context, o object, below string) error {
	header := &tar.Header{Name: t.req.Name + below, Mode: 0o644, ModTime: t.now}
	if len(header.Name) > maxPathBytes {
		return api.Errorf(api.CodeTooLarge, "the path %.200q… has more than %d bytes; download the content as a CAR", header.Name, maxPathBytes)
	}
	if err := t.req.checkPaths(below); err != nil {
		return err
	}
	switch o.Type {
	case api.EntryFile:
		header.Typeflag, header.Size = tar.TypeReg, int64(o.Size)
		return t.addFile(ctx, o, header)
	case api.EntryDirectory:
		header.Typeflag, header.Name, header.Mode = tar.TypeDir, header.Name+"/", 0o755
		if err := t.writeHeader(o, header); err != nil {
			return err
		}
		return t.addEntries(ctx, o, below)
	case api.EntrySymlink:
		if o.Target == "" || len(o.Target) > maxPathBytes || strings.Contains(o.Target, "\x00") {
			return api.Errorf(api.CodeInvalid, "the symlink %q has the invalid target %.200q; download the content as a CAR", header.Name, o.Target)
		}
		header.Typeflag, header.Linkname, header.Mode = tar.TypeSymlink, o.Target, 0o777
		return t.writeHeader(o, header)
	}
	return o.notA("file or directory")
}

// writeHeader writes header with the permissions and the time that the object states, if any.
func (t *tarWriter) writeHeader(o object, header *tar.Header) error {
	if o.info != nil && o.info.Mode().Perm() != 0 {
		header.Mode = int64(o.info.Mode().Perm())
	}
	header.ModTime = header.ModTime.Truncate(time.Second) // the writer would round, perhaps into the future
	if o.info != nil && !o.info.ModTime().IsZero() {
		header.ModTime, header.Format = o.info.ModTime(), tar.FormatPAX // only PAX has fractions of a second
	}
	return t.out.WriteHeader(header)
}

func (t *tarWriter) addFile(ctx context.Context, o object, header *tar.Header) error {
	f, err := t.openFile(ctx, o)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := t.writeHeader(o, header); err != nil {
		return err
	}
	_, err = io.CopyBuffer(t.out, f, t.buffer)
	return err
}

func (t *tarWriter) addEntries(ctx context.Context, dir object, below string) error {
	in := t.req.Name + below
	for links, err := range t.links(ctx, dir) {
		if err != nil {
			return err
		}
		names := make(map[string]bool, len(links))
		for _, link := range links {
			if err := checkName(link.Name, in); err != nil {
				return err
			}
			if names[link.Name] {
				return api.Errorf(api.CodeInvalid, "the directory %q has two entries named %.200q; download it as a CAR, or its entries by CID", in, link.Name)
			}
			names[link.Name] = true
		}
		for child, err := range t.children(ctx, links) {
			if err == nil {
				err = t.add(ctx, child, below+"/"+child.Name)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
