package copies

import "context"

type holdersOnlyKey struct{}

// HoldersOnly returns a context under which the status of a sharded pin has its holders' own reports, and
// nobody is asked about its shards.
func HoldersOnly(ctx context.Context) context.Context {
	return context.WithValue(ctx, holdersOnlyKey{}, true)
}

// IsHoldersOnly reports whether ctx derives from HoldersOnly.
func IsHoldersOnly(ctx context.Context) bool { return ctx.Value(holdersOnlyKey{}) != nil }
