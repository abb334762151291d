package agreement

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// slowLog is a log whose leader does not answer before a request's deadline.
type slowLog struct {
	Log
	leader peer.ID
}

func (l slowLog) Leader() (peer.ID, bool) { return l.leader, l.leader != "" }

func (slowLog) ReadIndex(ctx context.Context) (uint64, error) {
	<-ctx.Done()
	return 0, api.Errorf(api.CodeUnavailable, "4096 proposals are waiting: %w", ctx.Err())
}

func TestDeadlineIsNotALostLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			leader peer.ID
			read   bool
			code   api.Code
		}{
			{"self", false, api.CodeUnknownOutcome}, {"other", false, api.CodeUnknownOutcome}, {"", false, api.CodeNoLeader},
			{"self", true, api.CodeUnavailable},
		} {
			for _, timeout := range []time.Duration{0, time.Second} {
				log := slowLog{leader: test.leader}
				c := New(Deps{Self: "self", Log: log, LeaderWait: time.Minute})
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				var err error
				if test.read {
					_, err = c.ReadIndex(ctx)
				} else {
					_, err = onLeader(ctx, c, log.ReadIndex, func(ctx context.Context, _ peer.ID) (uint64, error) { return log.ReadIndex(ctx) })
				}
				cancel()
				if api.CodeOf(err) != test.code || !strings.HasPrefix(err.Error(), "the request timed out") || strings.Contains(err.Error(), "proposals") {
					t.Errorf("%+v, timeout %s: %s: %v", test, timeout, api.CodeOf(err), err)
				}
			}
		}
	})
}
