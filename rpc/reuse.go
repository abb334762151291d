package rpc

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const serviceReuse = "Reuse"

// Reuse returns the calls with which an add finds the blocks that a peer has. It is for the packages of
// this module.
func (c *Client) Reuse(to peer.ID) reuse.Peer { return reuseClient{c, to} }

type reuseClient struct {
	client *Client
	to     peer.ID
}

func (c reuseClient) Has(ctx context.Context, cids []api.Cid) ([]bool, error) {
	return call[[]api.Cid, []bool](ctx, c.client, c.to, serviceReuse, "Has", cids)
}

func (c reuseClient) Keep(ctx context.Context, lease writeowner.ID, cids []api.Cid) ([]bool, error) {
	if lease == 0 {
		return call[[]api.Cid, []bool](ctx, c.client, c.to, serviceReuse, "Keep", cids)
	}
	return call[reuse.KeepRequest, []bool](ctx, c.client, c.to, serviceReuse, "KeepFor", reuse.KeepRequest{Lease: lease, Cids: cids})
}

func (c reuseClient) Copy(ctx context.Context, r reuse.CopyRequest) ([]bool, error) {
	return call[reuse.CopyRequest, []bool](ctx, c.client, c.to, serviceReuse, "Copy", r)
}

func (c reuseClient) Survey(ctx context.Context, survey reuse.Survey) iter.Seq2[reuse.Finding, error] {
	return frames(ctx, c.client, c.to, serviceReuse, "Survey", survey, longIdleTimeout, noSurvey)
}

func (c reuseClient) Confirm(ctx context.Context, r reuse.PinRevision) (bool, error) {
	return call[reuse.PinRevision, bool](ctx, c.client, c.to, serviceReuse, "Confirm", r)
}

func errNoReuse() error {
	return api.Errorf(api.CodeUnsupported, "the peer does not report which blocks it has")
}

func noSurvey(yield func(reuse.Finding, error) bool) { yield(reuse.Finding{}, errNoReuse()) }

type reuseService struct {
	handler reuse.Peer
	scopes  *streamScopes
}

func (s *reuseService) Has(ctx context.Context, cids []api.Cid, out *Reply[[]bool]) error {
	if s.handler == nil {
		return out.set(nil, errNoReuse())
	}
	return out.set(s.handler.Has(ctx, cids))
}

// ofSender makes a call that names no lease count for all block streams of the calling peer.
func ofSender(ctx context.Context) context.Context {
	from, _ := sender(ctx) // without one it counts for every lease
	return writeowner.Owner{Peer: from}.In(ctx)
}

func (s *reuseService) Keep(ctx context.Context, cids []api.Cid, out *Reply[[]bool]) error {
	return s.KeepFor(ctx, reuse.KeepRequest{Cids: cids}, out)
}

func (s *reuseService) KeepFor(ctx context.Context, r reuse.KeepRequest, out *Reply[[]bool]) error {
	if s.handler == nil {
		return out.set(nil, errNoReuse())
	}
	return out.set(s.handler.Keep(ofSender(ctx), r.Lease, r.Cids))
}

func (s *reuseService) Copy(ctx context.Context, r reuse.CopyRequest, out *Reply[[]bool]) error {
	if s.handler == nil {
		return out.set(nil, errNoReuse())
	}
	return out.set(s.handler.Copy(s.scopes.join(ofSender(ctx), r.Lease), r))
}

func (s *reuseService) Survey(ctx context.Context, in <-chan reuse.Survey, out chan<- Frame[reuse.Finding]) error {
	return sendFrames(ctx, in, out, func(ctx context.Context, survey reuse.Survey) iter.Seq2[reuse.Finding, error] {
		if s.handler == nil {
			return noSurvey
		}
		return s.handler.Survey(ofSender(ctx), survey)
	})
}

func (s *reuseService) Confirm(ctx context.Context, r reuse.PinRevision, out *Reply[bool]) error {
	if s.handler == nil {
		return out.set(false, errNoReuse())
	}
	return out.set(s.handler.Confirm(ctx, r))
}
