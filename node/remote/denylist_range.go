package remote

import (
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strconv"

	"github.com/ipfs/boxo/ipld/merkledag"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// byteRange is the part of a file that 'cat' or 'files read' returns.
type byteRange struct{ offset, length int64 }

// rangeOf returns the range in a command's options, and whether it certainly has a length.
func rangeOf(command string, query url.Values) (byteRange, bool) {
	offsets, lengths := slices.Concat(query["offset"], query["o"]), slices.Concat(query["length"], query["l"])
	if command == "files/read" {
		lengths = slices.Concat(query["count"], query["n"])
	}
	if len(offsets) > 1 || len(lengths) != 1 {
		return byteRange{}, false
	}
	offset, offsetOK := parseCount(append(offsets, "0")[0])
	length, lengthOK := parseCount(lengths[0])
	return byteRange{offset, length}, offsetOK && lengthOK
}

// parseCount accepts only plain decimal numbers, because Kubo reads 010 as octal.
func parseCount(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0 && strconv.FormatInt(n, 10) == text
}

// checkRange checks the blocks of a part of a file, so that a short read does not fetch the entire file.
// It reads them as Kubo will, because the sizes that a file declares may be false.
func (p proxy) checkRange(ctx context.Context, file cid.Cid, part byteRange, opts options) error {
	nodes := checkedNodes{p, opts}
	root, err := nodes.Get(ctx, file)
	if err != nil {
		return err
	}
	reader, err := uio.NewDagReader(ctx, root, nodes)
	if err != nil {
		return err
	}
	defer func() { _ = reader.Close() }() // only cancels its requests
	if _, err := reader.Seek(part.offset, io.SeekStart); err != nil {
		return err
	}
	var content io.Reader = reader
	if part.length < int64(reader.Size())-part.offset { // otherwise 'cat' applies no limit
		content = io.LimitReader(reader, part.length)
	}
	_, err = io.Copy(io.Discard, content)
	return err
}

// checkedNodes reads the blocks of a file from the node, and refuses denied ones.
type checkedNodes struct {
	proxy
	opts options
}

func (n checkedNodes) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	if err := n.config.Denied.Block(c); err != nil {
		return nil, err
	}
	data, err := n.getBlock(ctx, c, n.opts)
	if err != nil {
		return nil, err
	}
	block, err := blocks.NewBlockWithCid(data, c)
	switch {
	case err != nil:
		return nil, err
	case c.Type() == cid.Raw:
		return merkledag.DecodeRawBlock(block)
	case c.Type() == cid.DagProtobuf:
		return merkledag.DecodeProtobufBlock(block)
	}
	return nil, errors.New(c.String() + " is not part of a UnixFS file")
}

// GetMany reads the blocks in order, so that an error affects only the ones after it.
func (n checkedNodes) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(cids))
	go func() {
		defer close(out)
		for _, c := range cids {
			node, err := n.Get(ctx, c)
			if out <- (&ipld.NodeOption{Node: node, Err: err}); err != nil {
				return
			}
		}
	}()
	return out
}
