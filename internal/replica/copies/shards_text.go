package copies

import (
	"fmt"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// DescribeSharding says in a few words what form a pin has. It returns "" for nil.
func DescribeSharding(s *api.Sharding) string {
	switch {
	case s == nil:
		return ""
	case s.State == api.ShardsBuilding:
		return "fetching into shards"
	case s.State == api.ShardsSplitting:
		return "converting to shards"
	case s.State == api.ShardsJoining:
		return "converting to whole copies"
	}
	return "sharded"
}

// DescribeShards says where the shards of a pin are, what is wrong with them, and how many failures it survives.
func DescribeShards(s api.ShardStatus) string {
	text := fmt.Sprintf("%s: %s on %s", DescribeSharding(&s.Sharding), english.Plural(int(s.Found), "shard", ""), english.Plural(s.Peers, "peer", ""))
	if !s.Complete() {
		text += " so far"
	}
	if s.Unavailable > 0 {
		text += fmt.Sprintf(", %d unavailable", s.Unavailable)
	}
	if s.Degraded > 0 {
		text += fmt.Sprintf(", %d with too few copies", s.Degraded)
	}
	switch {
	case s.Survives > 0:
		text += "; survives " + english.Plural(s.Survives, "more peer failure", "")
	case s.Survives == 0:
		text += "; one more peer failure can make it unreadable"
	case s.State != api.ShardsBuilding:
		text += "; some of it cannot be read"
	}
	if s.Problem != "" {
		text += "; the last attempt failed: " + s.Problem
	}
	return text
}
