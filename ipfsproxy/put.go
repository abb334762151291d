package ipfsproxy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// maxPutResponse bounds the node's response to a put, which takes about 100 bytes per block.
const maxPutResponse = 64 << 20

// maxConcurrentPins is how many pins of one request are submitted to the cluster concurrently.
const maxConcurrentPins = 64

var putOptions = []option{{"pin", "", boolOpt}}

// The options that the node reads.
var (
	blockPutOptions = []string{"cid-codec", "mhtype", "mhlen", "format", "f", allowBigBlock}
	dagPutOptions   = []string{"store-codec", "input-codec", "hash", allowBigBlock}
)

// blockPutOutput is one output of block/put.
type blockPutOutput struct {
	Key  string
	Size int
}

func (v blockPutOutput) text() string { return v.Key + "\n" }

// dagPutOutput is one output of dag/put.
type dagPutOutput struct {
	Cid cid.Cid

	enc cidEncoder
}

func (v dagPutOutput) text() string { return v.enc.encode(v.Cid) + "\n" }

// put stores blocks unpinned in the node and pins them in the cluster, preferring this peer because
// it has them. It relays the node's response once they have enough complete copies.
func (p *proxy) put(ctx context.Context, c *call, a *response) error {
	var stored atomic.Uint64
	rec, changes, err := p.storeAndPin(ctx, c, &stored)
	if err != nil {
		p.deps.Unpinned.ChargeFailed(ctx, stored.Load(), err)
		return err
	}
	p.deps.Unpinned.ChargeFailed(ctx, stored.Load(), rec.err())
	for _, change := range changes {
		a.warn(change.warning)
	}
	if err := p.await(ctx, changes, false, nil); err != nil {
		return err
	}
	return a.relayPut(c, rec)
}

// storeAndPin protects the blocks from GC until they are pinned, and adds their sizes to stored. It returns
// the node's response, and pins nothing if that has an error status.
func (p *proxy) storeAndPin(ctx context.Context, c *call, stored *atomic.Uint64) (*recorder, []pinChange, error) {
	ctx = writeowner.With(ctx, "an IPFS API put in namespace "+api.CallerOf(ctx).In())
	release, err := p.deps.HoldOff(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer release()
	r := c.request.Clone(context.WithValue(ctx, pinsBlocksKey{}, stored))
	c.values.Set("pin", "false")
	c.values.Del("encoding")
	c.values.Del("enc")
	r.URL.RawQuery = c.values.Encode()
	r.RequestURI = r.URL.RequestURI()
	rec := record(p.deps.Node, r, maxPutResponse)
	httproute.DropWarnings(rec.header) // they repeat those of the proxy, and would replace them
	if text := rec.header.Get(streamErrorTrailer); text != "" {
		return nil, nil, errors.New(text)
	}
	if rec.status != http.StatusOK {
		return rec, nil, nil
	}
	var requests []api.PinRequest
	err = eachPut(rec, func(block blockPutOutput, root cid.Cid) error {
		if root.Defined() {
			requests = append(requests, p.putRequest(api.CallerOf(ctx), root, block.Size))
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	changes, err := p.pinAll(ctx, requests)
	return rec, changes, err
}

// eachPut calls fn for each line of the node's response to block/put or dag/put. block is zero for dag/put.
func eachPut(rec *recorder, fn func(block blockPutOutput, root cid.Cid) error) error {
	for lines := json.NewDecoder(bytes.NewReader(rec.body.Bytes())); ; {
		var line struct {
			blockPutOutput
			Cid cid.Cid
		}
		err := lines.Decode(&line)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && line.Key != "" {
			line.Cid, err = cid.Decode(line.Key)
		}
		if err != nil {
			return fmt.Errorf("decode IPFS node response: %w", err)
		}
		if err := fn(line.blockPutOutput, line.Cid); err != nil {
			return err
		}
	}
}

// relayPut sends the node's JSON response to block/put or dag/put in the requested encoding.
func (a *response) relayPut(c *call, rec *recorder) error {
	if a.encoding == encodingJSON {
		a.started = true
		rec.relay(a.w)
		return nil
	}
	if err := rec.err(); err != nil {
		return err
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	maps.Copy(a.w.Header(), rec.header)
	return eachPut(rec, func(block blockPutOutput, root cid.Cid) error {
		if block.Key != "" {
			return a.emit(block)
		}
		return a.emit(dagPutOutput{Cid: root, enc: enc})
	})
}

// putRequest returns the request that pins a block of this peer's node, preferably on this peer. size
// is 0 if unknown.
func (p *proxy) putRequest(caller api.Caller, root cid.Cid, size int) api.PinRequest {
	request := api.PinRequest{Cid: api.NewCid(root), Options: api.PinOptions{Mode: api.ModeRecursive}, Keep: true}
	if root.Type() == cid.Raw { // a raw block's size is the whole pin's; other blocks may have links, so they are measured later
		request.Size = uint64(size)
	}
	switch {
	case p.self == "":
	case caller.May(api.ScopeAdmin) && caller.In() == api.DefaultNamespace:
		request.Options.Prefer = []peer.ID{p.self}
	default: // only administrators may set Prefer
		request.Allocations = []peer.ID{p.self}
	}
	return request
}

// pinAll submits the pins to the cluster concurrently. It fails if any of them does.
func (p *proxy) pinAll(ctx context.Context, requests []api.PinRequest) ([]pinChange, error) {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentPins)
	changes := make([]pinChange, len(requests))
	for i, request := range requests {
		group.Go(func() error {
			result, err := p.deps.Service.Pin(ctx, request)
			if err != nil {
				return fmt.Errorf("block %s was stored on one peer but could not be pinned: %w", request.Cid, err)
			}
			changes[i] = pinChange{pin: result.Pin, warning: result.Warning}
			return nil
		})
	}
	return changes, group.Wait()
}
