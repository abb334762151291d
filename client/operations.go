package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// declaration is an operation.Op or an operation.List.
type declaration[In any] interface {
	Encode(In) (operation.Encoded, error)
}

// callOf returns the request for a declared operation.
func callOf[In any](op declaration[In], in In) (call, error) {
	e, err := op.Encode(in)
	_, old := secondRelease.Route(e.Method, e.Path)
	return call{method: e.Method, path: e.Path, query: e.Query, optional: e.Ignorable, body: e.Body,
		recent: !old, removes: e.Retry == operation.Removal, once: e.Retry == operation.Never}, err
}

// invoke calls an operation and returns its response.
func invoke[In, Out any](ctx context.Context, s *sender, op operation.Op[In, Out], in In) (Out, error) {
	return invokeAs[Out](ctx, s, op, in)
}

// invokeAs is invoke for a request that selects another response type.
func invokeAs[Out, In any](ctx context.Context, s *sender, op declaration[In], in In) (out Out, err error) {
	k, err := callOf(op, in)
	if err != nil {
		return out, err
	}
	return fetch[Out](ctx, s, k)
}

// perform calls an operation that has no response.
func perform[In any](ctx context.Context, s *sender, op operation.Op[In, operation.None], in In) error {
	k, err := callOf(op, in)
	if err != nil {
		return err
	}
	return s.exec(ctx, k)
}

// list calls an operation that streams items.
func list[In, Item any](ctx context.Context, s *sender, op operation.List[In, Item], in In) iter.Seq2[Item, error] {
	return listAs[Item](ctx, s, op, in)
}

// listAs is list for a request that selects another item type.
func listAs[Item, In any](ctx context.Context, s *sender, op declaration[In], in In) iter.Seq2[Item, error] {
	k, err := callOf(op, in)
	if err != nil {
		return operation.Items[Item](nil, err)
	}
	return listing[Item](ctx, s, k)
}

// downloadAttempts is how often downloadRecent asks, because a load balancer may choose an older peer.
const downloadAttempts = 6

// downloadRecent calls a strict operation that responds with a file and that older peers lack.
func downloadRecent[In any](ctx context.Context, s *sender, op operation.Op[In, operation.File], in In) (io.ReadCloser, error) {
	k, err := callOf(op, in)
	if err != nil {
		return nil, err
	}
	// A query for capabilities could reach another peer than the request. The route refuses unknown parameters.
	k.optional = slices.Collect(maps.Keys(k.query))
	for attempt := 1; ; attempt++ {
		last := attempt == downloadAttempts
		k.recent = last // only then tell a missing route from a missing peer
		download, err := s.download(ctx, k, false)
		if last || !errors.Is(err, api.ErrNotFound) && api.CodeOf(err) != api.CodeUnsupported {
			return download.ReadCloser, err
		}
	}
}
