package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Reading is a function that fetches, from other cluster peers, the blocks that the node does not have.
type Reading = contract.Reading

func requestFrom(ctx context.Context) *request {
	r, _ := ctx.Value(requestKey{}).(*request) // always set, because only Serve calls the handler
	return r
}

// maxRereadBytes limits how much a request may read repeatedly before its response begins. boxo
// restarts at the root for each path segment, so a short path into one large block of nested maps
// could occupy a core for half a minute.
const maxRereadBytes = 32 << 20

func (r *request) countRead(c cid.Cid, size int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		return nil
	}
	if r.seen[c] {
		r.reread += size
	}
	r.seen[c] = true
	if r.reread > maxRereadBytes {
		return boxo.NewErrorStatusCode(errors.New("the path has too many segments inside large blocks; "+
			"request a CID further down the path"), http.StatusBadRequest)
	}
	return nil
}

// stopCountingReads lifts maxRereadBytes once the response has begun, because a file may contain
// one block many times.
func (r *request) stopCountingReads() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = nil
}

func (r *request) setMissing(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missingErr = err
}

func (r *request) missing() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.missingErr, r.lost())
}

// noteMissing records why the other peers did not supply a block, and returns the error that determines
// the HTTP status. Files are read ahead, so it fails the response only if that needs the block.
func noteMissing(ctx context.Context, c cid.Cid, err error) error {
	requestFrom(ctx).setMissing(err)
	if code := api.CodeOf(err); code != api.CodeNotFound && !ipld.IsNotFound(err) {
		return boxo.NewErrorStatusCode(err, code.HTTPStatus())
	}
	return ipld.ErrNotFound{Cid: c}
}
