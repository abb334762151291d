package copies

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// DescribeSharding says in a few words what form a pin has. It returns "" for nil.
func DescribeSharding(s *api.Sharding) string {
	switch {
	case s == nil:
		return ""
	case s.State == api.ShardsBuilding:
		return "fetching into " + targetName(s)
	case s.State == api.ShardsSplitting:
		return conversion(s)
	case s.State == api.ShardsJoining:
		return "converting to whole copies"
	}
	text := "sharded"
	if s.Erasure != "" {
		text = "erasure-coded " + string(s.Erasure)
	}
	if s.Next != nil {
		text += ", " + conversion(s)
	}
	return text
}

func targetName(s *api.Sharding) string {
	if s.Erasure == "" {
		return "shards"
	}
	return "erasure code " + string(s.Erasure)
}

func conversion(s *api.Sharding) string {
	target := s.Target()
	text := "converting to " + targetName(target)
	if s.Next != nil && target.Erasure == s.Erasure {
		text = "fetching the content again"
	}
	if target.Erasure != "" && target.Shards > 0 && !target.Verified {
		text += ", test-decoding the parity"
	}
	return text
}

// DescribeShards says where the shards of a pin are, what is wrong with them, and how many failures it survives.
func DescribeShards(s api.ShardStatus) string {
	current, found, degraded := s.Sharding, english.Plural(int(s.Found), "shard", ""), "with too few copies"
	if current.Next = nil; s.Stripes > 0 {
		found, degraded = found+" in "+english.Plural(int(s.Stripes), "stripe", ""), "missing but decodable"
	}
	text := fmt.Sprintf("%s: %s on %s", DescribeSharding(&current), found, english.Plural(s.Peers, "peer", ""))
	if !s.Complete() {
		text += " so far"
	}
	if s.Unavailable > 0 {
		text += fmt.Sprintf(", %d unavailable", s.Unavailable)
	}
	if s.Degraded > 0 {
		text += fmt.Sprintf(", %d %s", s.Degraded, degraded)
	}
	switch {
	case s.Survives > 0:
		text += "; survives " + english.Plural(s.Survives, "more peer failure", "")
	case s.Survives == 0:
		text += "; one more peer failure can make it unreadable"
	case s.State != api.ShardsBuilding:
		text += "; some of it cannot be read"
	}
	if s.Next != nil {
		text += fmt.Sprintf("; %s: %s so far", conversion(&s.Sharding), english.Plural(int(s.NextFound), "new shard", ""))
	}
	if problem := s.Target().Problem; problem != "" {
		text += "; the last attempt failed: " + problem
	}
	return text
}

// DescribePosition says which shard of its stripe a coded shard is.
func DescribePosition(shard api.Pin) string {
	code, kind, number := shard.Stripe.Erasure, "data", slices.Index(shard.Stripe.Shards, shard.Cid)+1
	if number > code.Data() {
		kind, number = "parity", number-code.Data()
	}
	return fmt.Sprintf("%s shard %d of a %s stripe", kind, number, code)
}
