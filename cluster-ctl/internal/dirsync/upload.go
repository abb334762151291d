package dirsync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

const (
	defaultPartBytes = 8 << 20
	// maxPartGrowth is how much larger than the first a part can be. Parts grow so that a large upload needs few pins.
	maxPartGrowth = 32
	// maxPartBlocks keeps the root of a part within the size of a block.
	maxPartBlocks = 1 << 14
)

// upload sends the missing blocks to the holders of base, which may be undefined, and pins the new version.
func (r *run) upload(ctx context.Context, base api.Cid, baseIsPart bool) error {
	pin := r.pin()
	pin.Options.PinUpdate = base
	missing := r.tree.missing()
	r.toSend = r.sent + sizeOf(missing)
	err := r.sendParts(ctx, &pin, slices.DeleteFunc(missing, func(b *block) bool { return !b.leaf }))
	if err == nil {
		err = r.sendVersion(ctx, pin)
	}
	if api.CodeOf(err) != api.CodeOverQuota || !r.hasParts {
		return err
	}
	// The parts count toward the quota beside the version. Without their pins, the blocks stay until the next GC.
	if err := r.cluster.SyncDropParts(ctx, r.Params.Name); err != nil {
		return err
	}
	if r.hasParts = false; baseIsPart || !base.Defined() {
		pin.Options.PinUpdate = api.Cid{}
	}
	return r.sendVersion(ctx, pin)
}

// sendParts pins leaves in parts, except for the last ones, which go with the version. If pin has no base yet,
// the first part becomes that.
func (r *run) sendParts(ctx context.Context, pin *api.SyncPin, leaves []*block) error {
	for {
		limit, count := min(max(r.PartBytes, r.sent/4), maxPartGrowth*r.PartBytes), 0
		for size := uint64(0); size < limit && count < min(len(leaves), maxPartBlocks); count++ {
			size += uint64(leaves[count].size)
		}
		if count == len(leaves) {
			return nil
		}
		root, err := r.tree.partRoot(leaves[:count])
		if err == nil {
			err = r.send(ctx, api.SyncPin{Options: pin.Options, ExpireIn: pin.ExpireIn, Part: true}, root, leaves[:count])
		}
		if err != nil {
			return err
		}
		pin.Options.PinUpdate = cmp.Or(pin.Options.PinUpdate, api.NewCid(root.cid))
		leaves, r.hasParts = leaves[count:], true
	}
}

// partRoot returns a directory of leaves.
func (t *tree) partRoot(leaves []*block) (root recipe, _ error) {
	entries := make([]dagbuild.Entry, len(leaves))
	for i, b := range leaves {
		r, err := t.spool.read(b.at)
		if err != nil {
			return root, err
		}
		entries[i] = dagbuild.Entry{Name: strconv.Itoa(i), Link: dagbuild.Link{Cid: r.cid, Size: uint64(b.size)}}
	}
	format, err := dagbuild.NewFormat(api.AddParams{CidVersion: 1, Unixfs: api.UnixfsParams{ShardBy: "disabled"}})
	if err != nil {
		return root, err
	}
	_, err = dagbuild.Builder{Format: &format, Put: func(c cid.Cid, data []byte) error {
		root = recipe{cid: c, head: data}
		return nil
	}}.Directory(entries, dagbuild.Stat{})
	return root, err
}

func (r *run) sendVersion(ctx context.Context, pin api.SyncPin) error {
	root, err := r.tree.spool.read(r.tree.find(r.tree.root).at)
	if err != nil {
		return err
	}
	return r.send(ctx, pin, root, r.tree.missing())
}

// send uploads one CAR, and marks its blocks as present.
func (r *run) send(ctx context.Context, pin api.SyncPin, root recipe, blocks []*block) error {
	body, pipe := io.Pipe()
	progress, written := Progress{Sending: true, Done: r.sent, Total: r.toSend}, make(chan error)
	go func() {
		err := r.tree.writeCAR(pipe, root, blocks, func(size uint32) {
			progress.Done += uint64(size)
			r.Progress(progress)
		})
		pipe.CloseWithError(err)
		written <- err
	}()
	out, err := r.cluster.SyncUpload(ctx, pin, body)
	body.Close()
	if local := <-written; local != nil && !errors.Is(local, io.ErrClosedPipe) {
		return local
	}
	if err != nil {
		return err
	}
	if !pin.Part {
		r.warn(out.Warning)
	}
	for _, b := range blocks {
		b.present = true
	}
	r.sent = progress.Done
	return nil
}
