package api

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
)

// MergeClaims returns the options of a pin that satisfies all claims, which must be on one CID, not
// empty, and sorted oldest first. The name and metadata are those of the newest claim, and those of an
// IPNS name's claim only if there is no other. An option counts as inherited only if every claim inherited it.
func MergeClaims(claims []Claim) (PinOptions, Inherited) {
	out, inherited := claims[0].Options, claims[0].Inherited
	chosen := !claims[0].ID.IsName() // a user chose the name and metadata of out
	for _, claim := range claims[1:] {
		name, metadata := out.Name, out.Metadata
		if out = mergeOptions(out, claim.Options); chosen && claim.ID.IsName() {
			out.Name, out.Metadata = name, metadata
		}
		chosen = chosen || !claim.ID.IsName()
		inherited = Inherited{
			Replication: inherited.Replication && claim.Inherited.Replication,
			Require:     inherited.Require && claim.Inherited.Require,
			Avoid:       inherited.Avoid && claim.Inherited.Avoid,
		}
	}
	return out, inherited
}

// mergeOptions returns options that satisfy both arguments, which it does not modify.
func mergeOptions(older, newer PinOptions) PinOptions {
	out := newer
	out.ReplicationFactorMin = max(older.ReplicationFactorMin, newer.ReplicationFactorMin)
	out.ReplicationFactorMax = max(older.ReplicationFactorMax, newer.ReplicationFactorMax)
	if older.ReplicationFactorMin == Everywhere || newer.ReplicationFactorMin == Everywhere {
		out.ReplicationFactorMin, out.ReplicationFactorMax = Everywhere, Everywhere
	}
	if !newer.Mode.Covers(older.Mode) {
		out.Mode = older.Mode
	}
	if priorityRank(older.Priority) > priorityRank(newer.Priority) {
		out.Priority = older.Priority
	}
	if older.ExpireAt.IsZero() || newer.ExpireAt.IsZero() {
		out.ExpireAt = time.Time{}
	} else if older.ExpireAt.After(newer.ExpireAt) {
		out.ExpireAt = older.ExpireAt
	}
	if out.MaxSize = max(older.MaxSize, newer.MaxSize); older.MaxSize == 0 || newer.MaxSize == 0 {
		out.MaxSize = 0
	}
	if len(older.SpreadBy) > 0 {
		out.SpreadBy = older.SpreadBy
	}
	out.Protect = older.Protect || newer.Protect
	out.Require = mergeRequired(older.Require, newer.Require)
	out.Avoid = union(older.Avoid, newer.Avoid, MaxTags, func(a, b string) bool { return a == b })
	out.UserAllocations = union(newer.UserAllocations, older.UserAllocations, math.MaxInt, equalValues)
	out.Origins = union(newer.Origins, older.Origins, MaxOrigins, multiaddr.Multiaddr.Equal)
	return out
}

func priorityRank(p Priority) int {
	switch p {
	case PriorityLow:
		return -1
	case PriorityHigh:
		return 1
	}
	return 0
}

// union returns a followed by the items of b that it lacks, up to limit items.
func union[T any](a, b []T, limit int, equal func(T, T) bool) []T {
	out := slices.Clip(a)
	for _, item := range b {
		if len(out) < limit && !slices.ContainsFunc(out, func(have T) bool { return equal(have, item) }) {
			out = append(out, item)
		}
	}
	return out
}

// mergeRequired combines two lists of TAG=VALUE requirements. For a tag in both, it keeps the values
// that both accept, or those of older if they contradict each other.
func mergeRequired(older, newer []string) []string {
	sameTag := func(a string) func(string) bool {
		tag, _, _ := strings.Cut(a, "=")
		return func(b string) bool { return strings.HasPrefix(b, tag+"=") }
	}
	var shared, out []string
	for _, pair := range older {
		if slices.Contains(newer, pair) {
			shared = append(shared, pair)
		}
	}
	for _, pair := range older {
		if slices.Contains(shared, pair) || !slices.ContainsFunc(shared, sameTag(pair)) {
			out = append(out, pair)
		}
	}
	for _, pair := range newer {
		if len(out) < MaxTags && !slices.ContainsFunc(older, sameTag(pair)) {
			out = append(out, pair)
		}
	}
	return out
}
