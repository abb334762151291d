package ipfsproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxPutAnswer bounds what the node may answer to a put, about 100 bytes for
// each block.
const maxPutAnswer = 64 << 20

// pinsAtOnce is how many pins of one request are proposed together.
const pinsAtOnce = 64

var putOptions = []option{{"pin", "", isBool}}

// put lets the node store blocks without pinning them, pins them in the
// cluster, with this peer preferred because it has them, and passes the node's
// answer on when they have enough complete copies.
func (p *proxy) put(ctx context.Context, c *call, a *answer) error {
	kept := newCapture(maxPutAnswer)
	changes, err := p.storeAndPin(ctx, c, kept)
	if err != nil {
		return err
	}
	if err := p.await(ctx, changes, false, nil); err != nil {
		return err
	}
	return a.relayPut(c, kept)
}

// storeAndPin holds garbage collection off until the pins protect the blocks. It
// pins nothing if the node's answer, which it leaves in kept, is a failure.
func (p *proxy) storeAndPin(ctx context.Context, c *call, kept *capture) ([]change, error) {
	release, err := p.deps.HoldOff(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	r := c.request.Clone(ctx)
	c.values.Set("pin", "false")
	c.values.Del("encoding")
	c.values.Del("enc")
	r.URL.RawQuery = c.values.Encode()
	r.RequestURI = r.URL.RequestURI()
	p.deps.Node.ServeHTTP(kept, r)
	kept.WriteHeader(http.StatusOK) // what a handler means that says nothing
	if text := kept.header.Get(streamError); text != "" {
		return nil, errors.New(text)
	}
	if kept.status != http.StatusOK {
		return nil, nil
	}
	roots, err := putCids(kept.body.Bytes())
	if err != nil {
		return nil, err
	}
	return p.pinAll(ctx, roots)
}

// putCids reads the CIDs of a node's answer to block/put or dag/put.
func putCids(body []byte) ([]cid.Cid, error) {
	var out []cid.Cid
	lines := json.NewDecoder(bytes.NewReader(body))
	for {
		var line struct {
			Key string
			Cid cid.Cid
		}
		err := lines.Decode(&line)
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err == nil && line.Key != "" {
			line.Cid, err = cid.Decode(line.Key)
		}
		if err != nil {
			return nil, fmt.Errorf("read the node's answer: %w", err)
		}
		if line.Cid.Defined() {
			out = append(out, line.Cid)
		}
	}
}

// pinAll pins what is in this peer's node.
func (p *proxy) pinAll(ctx context.Context, roots []cid.Cid) ([]change, error) {
	options := api.PinOptions{Mode: api.ModeRecursive}
	if p.self != "" {
		options.UserAllocations = []peer.ID{p.self}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(pinsAtOnce)
	changes := make([]change, len(roots))
	for i, root := range roots {
		group.Go(func() error {
			result, err := p.deps.Service.Pin(ctx, api.PinRequest{Cid: api.NewCid(root), Options: options, Keep: true})
			if err != nil {
				return fmt.Errorf("the block %s is stored on one peer and not pinned: %w", root, err)
			}
			changes[i].pin = result.Pin
			return nil
		})
	}
	return changes, group.Wait()
}
