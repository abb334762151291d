package show

import (
	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// sharding describes a sharded pin or a shard. It returns "" for other pins.
func sharding(p api.Pin) string {
	switch s := p.Sharding; {
	case s == nil:
		return labelled("shard of layout ", Name(p.ShardOf))
	case s.Problem != "":
		return copies.DescribeSharding(s) + " (the last attempt failed: " + Sentence(s.Problem) + ")"
	case s.Shards > 0:
		return copies.DescribeSharding(s) + " (" + english.Plural(int(s.Shards), "shard", "") + ")"
	}
	return copies.DescribeSharding(p.Sharding)
}
