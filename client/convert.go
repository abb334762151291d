package client

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Shard starts to divide a pin of Config.Namespace into shards of a size in bytes; 0 means the default. Its whole
// copies or stripes stay until the pin's Sharding has the state api.ShardsStored and no Next.
func (c *Client) Shard(ctx context.Context, id api.Cid, size uint64) (api.Pin, error) {
	return invokeAs[api.Pin](ctx, c.sender, ops.Convert, ops.ConvertRequest{Cid: id, To: ops.ToShards, ShardSize: size})
}

// ErasureCode starts to convert a pin into stripes of a code such as "4+2", with shards of a size in bytes; 0 means the
// current or default size. The old form stays until the pin's Sharding has that code, the state api.ShardsStored and no Next.
func (c *Client) ErasureCode(ctx context.Context, id api.Cid, code api.Erasure, size uint64) (api.Pin, error) {
	result, err := c.ConvertToErasure(ctx, id, code, size)
	return result.Pin, err
}

// ConvertToErasure is like ErasureCode, and its result also has a warning if the stripes are less safe than replicas.
func (c *Client) ConvertToErasure(ctx context.Context, id api.Cid, code api.Erasure, size uint64) (api.PinResult, error) {
	k, err := callOf(ops.Convert, ops.ConvertRequest{Cid: id, To: ops.ToErasure, Erasure: code, ShardSize: size})
	if err != nil {
		return api.PinResult{}, err
	}
	return c.sender.write(ctx, k)
}

// Unshard starts to make whole copies of a sharded pin. Its shards stay until the pin has no Sharding.
func (c *Client) Unshard(ctx context.Context, id api.Cid) (api.Pin, error) {
	return invokeAs[api.Pin](ctx, c.sender, ops.Convert, ops.ConvertRequest{Cid: id, To: ops.ToWhole})
}
