package content

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"slices"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// WriteArchive writes the content at path to w. After an error the archive is incomplete, although
// it may look complete.
func (r *Reader) WriteArchive(ctx context.Context, path api.Path, format api.ArchiveFormat, w io.Writer) error {
	req, err := r.open(ctx, path)
	if err != nil {
		return err
	}
	defer req.release()
	if format == api.ArchiveCAR {
		return req.writeCAR(ctx, w)
	}
	return req.writeTar(ctx, w)
}

const (
	// rememberedBlocks bounds the memory for omitting duplicates. A larger CAR can repeat a block.
	rememberedBlocks = 1 << 18
	// maxPendingLinks limits the links that wait to be followed.
	maxPendingLinks = 1 << 21
	// pendingLinkMemory is the bytes that each of them takes.
	pendingLinkMemory = 80
)

// writeCAR writes a CARv1 in which every block follows one that links to it.
func (r *request) writeCAR(ctx context.Context, w io.Writer) error {
	archive := r.deps.Denied.NewArchive()
	var denial error
	for _, path := range r.paths {
		denial = cmp.Or(denial, archive.Path(path))
	}
	if denial = cmp.Or(denial, archive.Root(r.Cid.Cid)); denial != nil {
		return api.Errorf(api.CodeGone, "%w", denial)
	}
	// The library writes only the header, because it would keep an index of all blocks in memory.
	if _, err := storage.NewWritable(w, []cid.Cid{r.Cid.Cid}, car.WriteAsCarV1(true)); err != nil {
		return err
	}
	seen := dag.Recent{Limit: rememberedBlocks}
	together := true // until a file has no memory for reading ahead
	var memory share.Peak
	defer memory.Release(ctx)
	for stack := []cid.Cid{r.Cid.Cid}; len(stack) > 0; {
		var batch, below []cid.Cid
		for ; len(stack) > 0 && len(batch) < batchSize; stack = stack[:len(stack)-1] {
			if next := stack[len(stack)-1]; seen.Visit(next) {
				batch = append(batch, next)
			}
		}
		for block := range r.readBatch(ctx, batch, together) {
			links, err := writeSection(w, block)
			if err != nil {
				return err
			}
			if denial := archive.Read(block.id, block.block.RawData()); denial != nil {
				return api.Errorf(api.CodeGone, "%w", denial)
			}
			allowed, err := r.mayReadAhead(block.block)
			if err != nil {
				return err
			}
			below, together = append(below, links...), together && allowed
		}
		slices.Reverse(below)
		if stack = append(stack, below...); len(stack) > maxPendingLinks {
			return api.Errorf(api.CodeTooLarge, "%s has too many links for its depth; download its parts separately", r.Cid)
		}
		if err := memory.Raise(ctx, int64(seen.Len()*dag.SetEntryMemory+len(stack)*pendingLinkMemory)); err != nil {
			return err
		}
	}
	return nil
}

// writeSection appends a block to a CAR and returns its links.
func writeSection(w io.Writer, r result) ([]cid.Cid, error) {
	if r.err != nil {
		return nil, r.err
	}
	links, err := dag.Links(r.block)
	if err != nil {
		return nil, err
	}
	id, data := r.id.Bytes(), r.block.RawData()
	if _, err := w.Write(append(binary.AppendUvarint(nil, uint64(len(id)+len(data))), id...)); err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	return links, err
}
