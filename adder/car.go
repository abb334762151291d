package adder

import (
	"bufio"
	"errors"
	"io"
	"mime/multipart"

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
// CID. It fails with api.CodeInvalid for a wrong hash, a wrong number of roots, an unknown codec or
// a missing block.
type carImporter struct {
	plan      plan
	readBlock func(cid.Cid) ([]byte, error) // reads a block that the cluster already has
	put       func(cid.Cid, []byte) error
	emit      func(api.AddedOutput) error
	memory    *reservation
	links     *linkChecker

	roots         []api.AddedOutput
	byCid         map[cid.Cid]int // index into roots
	blocks, bytes uint64
}

// run imports an upload and returns the outputs of its roots. The upload is one CAR with one root
// or, with ManyRoots, several CARs that are complete together.
func (im *carImporter) run(upload *multipart.Reader) ([]api.AddedOutput, error) {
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
	if err := im.fillMissing(); err != nil {
		return nil, err
	}
	if im.plan.params.ManyRoots {
		return im.roots, im.emit(api.AddedOutput{Bytes: im.bytes, Blocks: im.blocks})
	}
	im.roots[0].Bytes, im.roots[0].Blocks = im.bytes, im.blocks
	return im.roots, nil
}

func (im *carImporter) read(from io.Reader, name string) error {
	reader, err := car.NewBlockReader(bufio.NewReaderSize(from, 64<<10),
		car.MaxAllowedHeaderSize(maxCARHeader), car.MaxAllowedSectionSize(maxCARSection))
	if err != nil {
		return carError("read CAR header", err)
	}
	if len(reader.Roots) != 1 && !im.plan.params.ManyRoots {
		return api.Errorf(api.CodeInvalid, "CAR has %d roots, but exactly one is required; split it or give it a common root", len(reader.Roots))
	}
	for _, root := range reader.Roots {
		if err := im.addRoot(root, name); err != nil {
			return err
		}
	}
	for {
		block, err := reader.Next()
		if err == io.EOF {
			return nil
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
	return im.links.addLink(root)
}

// fillMissing reads from the cluster the blocks that the CARs link to but do not contain, and sends
// them to all destinations. As in Kubo, a CAR may hold only the new blocks. It fails if a block
// cannot be found.
func (im *carImporter) fillMissing() error {
	for {
		c, missing := im.links.anyMissing()
		if !missing {
			return nil
		}
		data, err := im.readBlock(c)
		if errors.Is(err, api.ErrNotFound) {
			return im.links.incompleteError(c)
		}
		if err != nil {
			return err
		}
		if err := im.add(c, data); err != nil {
			return err
		}
	}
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
