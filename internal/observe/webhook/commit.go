package webhook

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// commandBytes is the estimated size at which a command is full. A log entry holds 512 KiB.
	commandBytes = 256 << 10
	// recordBytes is more than a status, a removal, or a failure without its body take in a command.
	recordBytes = 512
)

// commit commits the progress of all endpoints; see queue.progress for skipped.
func (d *Dispatcher) commit(ctx context.Context, skipped bool) {
	var all []state.WebhookProgress
	for _, e := range d.running() {
		if progress, changed := e.progress(skipped); changed {
			all = append(all, progress)
		}
	}
	for _, command := range packProgress(all) {
		d.propose(ctx, command)
	}
}

// packProgress divides progress among commands that fit in a log entry. A webhook's status comes after its
// failures, so that its cursor never passes a failure that is not stored (INV-CURSOR).
func packProgress(all []state.WebhookProgress) (commands []state.WebhookProgressCommand) {
	size := commandBytes
	for _, p := range all {
		// part returns the part of p in the last command, and adds bytes to that command's size.
		var current *state.WebhookProgress
		part := func(bytes int) *state.WebhookProgress {
			if size >= commandBytes {
				commands, size, current = append(commands, state.WebhookProgressCommand{}), 0, nil
			}
			if size += bytes; current == nil {
				last := &commands[len(commands)-1]
				last.Webhooks = append(last.Webhooks, state.WebhookProgress{Namespace: p.Namespace, ID: p.ID, Revision: p.Revision})
				current = &last.Webhooks[len(last.Webhooks)-1]
			}
			return current
		}
		for _, id := range p.Remove {
			into := part(recordBytes)
			into.Remove = append(into.Remove, id)
		}
		for _, failure := range p.Put {
			into := part(recordBytes + len(failure.Body))
			into.Put = append(into.Put, failure)
		}
		part(recordBytes).Status = p.Status
	}
	return commands
}

// propose commits a command, or returns when ctx is cancelled. It must not give up earlier, because a later
// cursor would pass the failures in this command.
func (d *Dispatcher) propose(ctx context.Context, command state.WebhookProgressCommand) {
	data := command.Encode()
	for retry := backoff.New(commitInterval, readRetry); ctx.Err() == nil; retry.Wait(ctx) {
		_, _, err := d.deps.Log.Propose(ctx, data)
		if err == nil {
			return
		}
		worker.Report(ctx, fmt.Errorf("commit the progress of webhooks: %w", err))
		level := slog.LevelWarn
		if code := api.CodeOf(err); code == api.CodeNoLeader || code == api.CodeUnavailable || code == api.CodeUnknownOutcome {
			level = slog.LevelDebug // leadership is ending
		}
		d.deps.Logger.Log(ctx, level, "cannot commit the progress of webhooks; will retry", "err", err)
	}
}
