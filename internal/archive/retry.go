package archive

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// sourceAttempts outlasts the restart of a peer, or its removal from a load balancer: about 30 s.
	sourceAttempts = 8
	// sourceSilence is how long the cluster may send nothing.
	sourceSilence = 3 * time.Minute
)

var errSilent = api.Errorf(api.CodeUnavailable, "the cluster sent nothing for %s; check it with 'cluster-ctl health check'", sourceSilence)

// retry repeats a request to the cluster while it fails for a reason that may pass. attempt calls alive
// whenever it makes progress.
func retry(ctx context.Context, attempt func(ctx context.Context, alive func()) error) error {
	delay := backoff.New(500*time.Millisecond, 8*time.Second)
	for try := 1; ; try++ {
		err := untilSilent(ctx, attempt)
		if err == nil || try == sourceAttempts || !transient(err) || !delay.Wait(ctx) {
			return err
		}
	}
}

func untilSilent(ctx context.Context, attempt func(context.Context, func()) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(sourceSilence, func() { cancel(errSilent) })
	defer silence.Stop()
	err := attempt(ctx, func() { silence.Reset(sourceSilence) })
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}

func transient(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeUnknownOutcome, api.CodeRateLimited:
		return true
	}
	return false
}
