package content

import (
	"context"
	"errors"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// object is an entry with its root block.
type object struct {
	api.Entry
	node ipld.Node      // nil for EntryOther
	info *unixfs.FSNode // nil for a raw block and for EntryOther
}

func (s *store) load(ctx context.Context, id cid.Cid, name string) (object, error) {
	return s.read(ctx, id)[0].object(name)
}

// object classifies a block. Whatever is not valid UnixFS is api.EntryOther.
func (r result) object(name string) (object, error) {
	if r.err != nil {
		return object{}, r.err
	}
	var out object
	out.Entry = api.Entry{Name: name, Cid: api.NewCid(r.id), Type: api.EntryOther, Size: uint64(len(r.block.RawData()))}
	node, err := r.node()
	if err != nil {
		return out, nil
	}
	if r.id.Type() == cid.Raw {
		out.Type, out.node = api.EntryFile, node
		return out, nil
	}
	info, err := unixfs.ExtractFSNode(node)
	if err != nil {
		return out, nil
	}
	switch info.Type() {
	case unixfs.TFile, unixfs.TRaw:
		out.Type, out.Size = api.EntryFile, info.FileSize()
	case unixfs.TSymlink:
		out.Type, out.Size, out.Target = api.EntrySymlink, uint64(len(info.Data())), string(info.Data())
	case unixfs.TDirectory, unixfs.THAMTShard:
		out.Type = api.EntryDirectory
		for _, link := range node.Links() {
			out.Size += link.Size
		}
	default:
		return out, nil
	}
	out.node, out.info = node, info
	return out, nil
}

// notA returns the error for an object that is not of the type that a request needs.
func (o object) notA(want string) error {
	switch o.Type {
	case api.EntryOther:
		return api.Errorf(api.CodeInvalid, "%q is not a UnixFS %s; download it as a CAR", o.Name, want)
	case api.EntryDirectory:
		return api.Errorf(api.CodeInvalid, "%q is a directory, not a %s; list it, or download it as an archive", o.Name, want)
	case api.EntrySymlink:
		return api.Errorf(api.CodeInvalid, "%q is a symlink to %.200q, not a %s; symlinks are not followed", o.Name, o.Target, want)
	}
	return api.Errorf(api.CodeInvalid, "%q is a %s, not a %s", o.Name, o.Type, want)
}

// malformed attributes an error of the UnixFS library to the content at id. Errors that have a code,
// such as those of the store, pass unchanged.
func malformed(id cid.Cid, err error) error {
	var coded *api.Error
	if errors.As(err, &coded) || api.CodeOf(err) != api.CodeInternal {
		return err
	}
	return api.Errorf(api.CodeInvalid, "%s is not valid UnixFS: %w; download it as a CAR", id, err)
}
