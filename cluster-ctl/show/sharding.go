package show

import (
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// sharding describes a sharded pin or a shard. It returns "" for other pins.
func sharding(p api.Pin) string {
	switch s := p.Sharding; {
	case p.Stripe != nil:
		return Sentence(copies.DescribePosition(p)) + ", layout " + Name(p.ShardOf)
	case s == nil:
		return labelled("shard of layout ", Name(p.ShardOf))
	case s.Target().Problem != "":
		return Sentence(copies.DescribeSharding(s)) + " (the last attempt failed: " + Sentence(s.Target().Problem) + ")"
	case s.Target().Shards > 0:
		return Sentence(copies.DescribeSharding(s)) + " (" + english.Plural(int(s.Target().Shards), "shard", "") + ")"
	}
	return Sentence(copies.DescribeSharding(p.Sharding))
}
