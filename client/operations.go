package client

import (
	"context"
	"iter"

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
