package admin

import (
	"context"
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// changeAll submits one bulk line per pin. A result with a log index above before counts as
// changed. After an error, some pins may already have been changed.
func changeAll(ctx context.Context, via *cluster.Cluster, before uint64, pins *Lines, toLine func(api.Pin) api.BulkLine) (ImportAnswer, error) {
	var out ImportAnswer
	var unread error
	lines := func(yield func(api.BulkLine) bool) {
		var line api.BulkLine // reused, because validation makes it escape
		for pin, err := range pins.All() {
			if err != nil {
				unread = api.Errorf(api.CodeInvalid, "read the pins: %w", err)
				return
			}
			number := line.Line + 1
			line = toLine(pin)
			line.Line = number
			line.Err = api.AsError(line.Options.Validate())
			if !yield(line) {
				return
			}
		}
	}
	for result := range via.Bulk(ctx, lines) {
		switch {
		case result.Err != nil && result.Err.Code == api.CodeNotFound:
			out.Unchanged++ // already unpinned
		case result.Err != nil:
			out.Failed = append(out.Failed, ImportFailed{Cid: result.Cid, Error: result.Err})
		case result.Index > before:
			out.Changed++
		default:
			out.Unchanged++
		}
	}
	return out, errors.Join(unread, context.Cause(ctx)) // Bulk skips lines after cancellation
}

func importLine(pin api.Pin) api.BulkLine {
	return api.BulkLine{Cid: pin.Cid, Options: pin.PinOptions, Import: &api.Import{Timestamp: pin.Timestamp, Allocations: pin.Allocations}}
}

// removeLine unpins a pin if its revision is unchanged, even a protected one: the user has already
// seen how many of those there are.
func removeLine(pin api.Pin) api.BulkLine {
	return api.BulkLine{Cid: pin.Cid, Unpin: true, Revision: pin.Revision, Force: true}
}
