package adder

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"strings"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Size limits of a CAR's header (its roots) and of a section (a CID and a block).
const (
	maxCARHeader  = 64 << 10
	maxCARSection = MaxBlockBytes + 256
)

// carImporter imports the blocks of CARv1 and CARv2 files unchanged, verifying each against its
// CID. It fails with api.CodeInvalid for a wrong hash, a wrong number of roots or an unknown codec.
type carImporter struct {
	plan      plan
	sink      *sink
	readBlock func(cid.Cid) ([]byte, error) // reads a block that the cluster already has
	put       func(cid.Cid, []byte) error
	emit      func(api.AddedOutput) error
	memory    *reservation
	links     *linkChecker

	roots         []api.AddedOutput
	byCid         map[cid.Cid]int // index into roots
	blocks, bytes uint64
}

// run imports an upload and returns the outputs of its roots. See AddParams.ManyRoots and
// AddParams.Partial for what the upload can be.
func (im *carImporter) run(ctx context.Context, upload *multipart.Reader) ([]api.AddedOutput, error) {
	parts := 0
	for {
		part, err := upload.NextPart()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if parts++; parts > 1 && !im.plan.params.ManyRoots {
			return nil, api.Errorf(api.CodeInvalid, "upload has more than one part; send one CAR per request")
		}
		var from io.Reader = part
		if im.plan.params.Progress {
			from = &progressReader{from: part, name: part.FileName(), emit: im.emit}
		}
		if err := im.read(from, part.FileName()); err != nil {
			return nil, err
		}
	}
	if parts == 0 {
		return nil, api.Errorf(api.CodeInvalid, "upload has no CAR; send it as a multipart/form-data part")
	}
	if err := im.fillMissing(ctx); err != nil {
		return nil, err
	}
	var unlinked bool
	if im.sink.shards != nil {
		linked, err := im.links.allBelow(im.roots[0].Cid.Cid)
		if err != nil {
			return nil, err
		}
		unlinked = !linked
	}
	if err := im.links.graph.err(); err != nil {
		return nil, err
	}
	if unlinked { // shards would keep them, uncharged, for as long as the root
		return nil, api.Errorf(api.CodeInvalid, "CAR has blocks that its root does not link to, which a sharded add cannot leave out; "+
			"nothing was pinned: export the root again with 'ipfs dag export'")
	}
	if im.plan.params.ManyRoots {
		return im.roots, im.emit(api.AddedOutput{Bytes: im.bytes, Blocks: im.blocks})
	}
	if len(im.roots) == 0 {
		return nil, nil
	}
	im.roots[0].Bytes, im.roots[0].Blocks = im.bytes, im.blocks
	return im.roots, nil
}

func (im *carImporter) read(from io.Reader, name string) error {
	buffered := bufio.NewReaderSize(from, 64<<10)
	reader, err := car.NewBlockReader(buffered,
		car.MaxAllowedHeaderSize(maxCARHeader), car.MaxAllowedSectionSize(maxCARSection))
	if err != nil {
		return carError("read CAR header", err)
	}
	for _, root := range reader.Roots {
		if err := im.addRoot(root, name); err != nil {
			return err
		}
	}
	if err := im.checkRoots(); err != nil {
		return err
	}
	for {
		next, _ := buffered.Peek(1) // Next gets the same error
		block, err := reader.Next()
		if err == io.EOF {
			if len(next) == 0 || reader.Version == 2 { // an index follows the blocks of a CARv2
				return nil
			}
			err = io.ErrUnexpectedEOF // the file ends after the length of a block
		}
		if errors.Is(err, io.ErrUnexpectedEOF) && !errors.As(err, new(*api.Error)) {
			return api.Errorf(api.CodeInvalid, "CAR ends inside a block, so the file or its upload was cut off; nothing was pinned: export or send it again")
		}
		if err != nil {
			return carError("read CAR block (at most 2MiB)", err)
		}
		if err := im.add(block.Cid(), block.RawData()); err != nil {
			return err
		}
		im.blocks, im.bytes = im.blocks+1, im.bytes+uint64(len(block.RawData()))
	}
}

func (im *carImporter) addRoot(root cid.Cid, name string) error {
	if _, seen := im.byCid[root]; !seen {
		if err := im.memory.acquire(bytesPerRoot + len(name)); err != nil {
			return err
		}
		im.byCid[root] = len(im.roots)
		im.roots = append(im.roots, api.AddedOutput{Name: name, Cid: api.NewCid(root)})
	}
	_, err := im.links.addLink(root)
	return err
}

func (im *carImporter) checkRoots() error {
	switch params, roots := &im.plan.params, len(im.roots); {
	case roots == 1, params.ManyRoots, roots == 0 && params.Partial, roots > 1 && params.NoPin:
		return nil
	case roots == 0:
		return api.Errorf(api.CodeInvalid, "CAR has 0 roots, but this kind of upload needs one; %s", partsHint)
	default:
		return api.Errorf(api.CodeInvalid, "CAR has %d roots, but an add pins one; "+
			"use 'ipfs dag import' through the proxy, or add it with no-pin and then pin each root", roots)
	}
}

const partsHint = "export the CAR again, or send the parts of a split CAR with 'cluster-ctl add --partial' or POST /add?partial=true"

// fillMissing finds the blocks that the roots need and the CARs do not contain: on the destinations, or
// else in the cluster. As in Kubo, a CAR may hold only the new blocks, and also blocks that
// no root needs. If a block cannot be found, fillMissing notes it in the root, or fails if the caller
// could not tell its client.
func (im *carImporter) fillMissing(ctx context.Context) error {
	params := &im.plan.params
	for i, root := range im.roots {
		missing, settled, err := im.completeInPlace(ctx, root.Cid.Cid)
		if err == nil && !settled {
			missing, err = im.links.complete(root.Cid.Cid, params.Mode.MaxDepth(), im.copyStored)
		}
		switch {
		case err != nil:
			return err
		case !missing.Defined():
		case params.Partial || params.ManyRoots || params.NoPin:
			im.roots[i].Missing = new(api.NewCid(missing))
		default:
			return api.Errorf(api.CodeInvalid, "%s; nothing was pinned: %s", incomplete(missing), partsHint).Because(api.ReasonIncomplete)
		}
	}
	return nil
}

// copyStored imports a block from the cluster, if it is there.
func (im *carImporter) copyStored(c cid.Cid) error {
	data, err := im.readBlock(c)
	if errors.Is(err, api.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return im.add(c, data)
}

func incomplete(missing cid.Cid) string {
	return fmt.Sprintf("CAR is incomplete: linked block %s is neither in the CAR nor on a reachable peer", missing)
}

// placeholderRoot is the empty CID that some tools write as the root of a CAR that has none.
const placeholderRoot = "bafkqaaa"

// describeParts returns the results of a CAR upload with a warning in each that is not complete content.
// A single CAR without a root gets a result without a CID.
func describeParts(roots []api.AddedOutput, params api.AddParams) []api.AddedOutput {
	if len(roots) == 0 && !params.ManyRoots {
		roots = make([]api.AddedOutput, 1)
	}
	for i, root := range roots {
		var warning string
		switch {
		case root.Missing != nil:
			warning = incomplete(root.Missing.Cid) + "; add the remaining parts"
		case !root.Cid.Defined(), root.Bytes > 0 && root.Cid.String() == placeholderRoot:
			warning = "CAR has no root, so this add pins nothing; garbage collection keeps its blocks only if another part pins their root"
		default:
			continue
		}
		roots[i].Copies, roots[i].Warning = 0, strings.TrimSuffix(warning+"; "+root.Warning, "; ")
	}
	return roots
}

func (im *carImporter) add(c cid.Cid, data []byte) error {
	size, err := im.links.addBlock(c, data)
	if err != nil {
		return err
	}
	if i, ok := im.byCid[c]; ok {
		im.roots[i].Size = size
	}
	return im.put(c, data)
}

// carError marks err as invalid input, unless it has a code, as when emitting progress failed.
func carError(action string, err error) error {
	if errors.As(err, new(*api.Error)) {
		return err
	}
	return api.Errorf(api.CodeInvalid, "%s: %w", action, err)
}
