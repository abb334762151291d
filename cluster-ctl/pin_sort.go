package main

import (
	"cmp"
	"iter"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

// pinOrder compares pins for --sort.
type pinOrder func(a, b api.SizedPin) int

// parseSort parses --sort and --reverse. It returns nil if neither is set.
func parseSort(c *cli.Context) (pinOrder, error) {
	order, err := parseSortKey(c)
	switch {
	case err != nil || !c.Bool("reverse"):
		return order, err
	case order == nil:
		return nil, usagef("--reverse needs --sort size, name or created")
	}
	bySize := c.String("sort") == "size"
	return func(a, b api.SizedPin) int {
		if bySize && (a.Bytes == nil || b.Bytes == nil) {
			return order(a, b)
		}
		return order(b, a)
	}, nil
}

func parseSortKey(c *cli.Context) (pinOrder, error) {
	if !c.IsSet("sort") {
		return nil, nil
	}
	if c.IsSet("after") {
		return nil, usagef("--after pages through the pins in the order of their CIDs, so it cannot be combined with --sort")
	}
	if c.Bool("count") {
		return nil, usagef("--count prints only a number, so it cannot be combined with --sort")
	}
	switch key := c.String("sort"); key {
	case "size":
		return largestFirst, nil
	case "name":
		return func(a, b api.SizedPin) int { return cmp.Compare(a.Name, b.Name) }, nil
	case "created":
		return func(a, b api.SizedPin) int { return b.Timestamp.Compare(a.Timestamp) }, nil
	default:
		return nil, usagef("unknown --sort %q; use size, name or created", key)
	}
}

// largestFirst puts pins of unknown size last.
func largestFirst(a, b api.SizedPin) int {
	switch {
	case a.Bytes != nil && b.Bytes != nil:
		return cmp.Compare(*b.Bytes, *a.Bytes)
	case a.Bytes != nil:
		return -1
	case b.Bytes != nil:
		return 1
	}
	return 0
}

// sorted yields the first limit items (0: all) in the given order, and equal items in their own order.
// It keeps at most twice the limit in memory. After an error it yields only that error.
func sorted[T any](items iter.Seq2[T, error], order func(a, b T) int, limit int) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var kept []T
		keepFirst := func() {
			if slices.SortStableFunc(kept, order); limit > 0 && len(kept) > limit {
				kept = kept[:limit]
			}
		}
		for item, err := range items {
			if err != nil {
				yield(item, err)
				return
			}
			if kept = append(kept, item); limit > 0 && len(kept)/2 >= limit {
				keepFirst()
			}
		}
		keepFirst()
		for _, item := range kept {
			if !yield(item, nil) {
				return
			}
		}
	}
}

// collect returns all items, or the first error.
func collect[T any](items iter.Seq2[T, error]) ([]T, error) {
	var all []T
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}
