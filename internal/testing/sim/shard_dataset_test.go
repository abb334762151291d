package sim

import (
	"bytes"
	"context"
	"fmt"
	"mime/multipart"
	"slices"
	"sync"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/holdfast-ipfs/holdfast/api"
)

// datasetChunk is a block size of which two fill the smallest shard.
const datasetChunk = api.MinShardSize/3 + 1

// dataset is a UnixFS file or directory of a few shards.
type dataset struct {
	*report
	root   api.Cid
	blocks []blocks.Block // some may be repeated
	files  [][]byte
}

// newDataset returns a file, or a directory of several. Each letter of a file stands for a chunk.
func newDataset(r *report, files ...string) *dataset {
	d := &dataset{report: r}
	directory := unixfs.EmptyDirNode()
	for i, chunks := range files {
		d.must(directory.AddNodeLink(fmt.Sprint(i), d.addFile(chunks)))
	}
	if len(files) > 1 {
		d.addRoot(directory)
	}
	return d
}

func (d *dataset) addFile(chunks string) *merkledag.ProtoNode {
	var content []byte
	node, file := new(merkledag.ProtoNode), unixfs.NewFSNode(unixfs.TFile)
	for _, letter := range []byte(chunks) {
		leaf := merkledag.NewRawNode(bytes.Repeat([]byte{letter}, datasetChunk))
		d.must(node.AddNodeLink("", leaf))
		file.AddBlockSize(datasetChunk)
		d.blocks, content = append(d.blocks, leaf), append(content, leaf.RawData()...)
	}
	data, err := file.GetBytes()
	d.must(err)
	node.SetData(data)
	d.files = append(d.files, content)
	d.addRoot(node)
	return node
}

func (d *dataset) addRoot(node *merkledag.ProtoNode) {
	d.must(node.SetCidBuilder(merkledag.V1CidPrefix()))
	block, err := blocks.NewBlockWithCid(node.RawData(), node.Cid())
	d.must(err)
	d.root, d.blocks = api.NewCid(node.Cid()), append(d.blocks, block)
}

// upload returns the body and the parameters of an add in the format unixfs or car.
func (d *dataset) upload(format string) (*multipart.Reader, api.AddParams) {
	parts := d.files
	if format == "car" {
		parts = [][]byte{d.archive()}
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for i, content := range parts {
		part, err := form.CreateFormFile("file", fmt.Sprint(i))
		d.must(err)
		_, err = part.Write(content)
		d.must(err)
	}
	d.must(form.Close())
	return multipart.NewReader(&body, form.Boundary()), api.AddParams{Format: format, Chunker: fmt.Sprint("size-", datasetChunk),
		RawLeaves: true, CidVersion: 1, HashFun: "sha2-256", Wrap: len(parts) > 1}
}

func (d *dataset) archive() []byte {
	var archive bytes.Buffer
	out, err := storage.NewWritable(&archive, []cid.Cid{d.root.Cid}, car.WriteAsCarV1(true))
	d.must(err)
	for _, block := range slices.Backward(d.blocks) {
		d.must(out.Put(context.Background(), block.Cid().KeyString(), block.RawData()))
	}
	return archive.Bytes()
}

// checkCopies checks that each block is on the disks of at least want of the peers, or in a stripe that is as safe.
func (d *dataset) checkCopies(peers []*Peer, want int) error {
	coded := sync.OnceValue(func() map[cid.Cid]int { return codedCopies(peers) })
	for i, block := range d.blocks {
		var on []string
		for _, p := range peers {
			if len(on) < want && p.Disk.Has(block.Cid()) {
				on = append(on, p.Name)
			}
		}
		if key := rawCid(block.Cid().Hash()); len(on) < want && coded()[key] < want {
			return fmt.Errorf("block %d of %s is on %v, and stripes count as %d copies; want %d", i, d.root, on, coded()[key], want)
		}
	}
	return nil
}
