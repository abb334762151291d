package proving

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// failingNode is a node whose fetches all fail.
type failingNode struct {
	*member
	err error
}

func (n failingNode) Block(context.Context, cid.Cid) ([]byte, error) { return nil, n.err }

// Content that no peer has fails neither worker. A node that cannot read it fails both.
func TestWorkerOutcomes(t *testing.T) {
	for _, test := range []struct {
		err   error
		fails bool
	}{
		{api.Errorf(api.CodeNotFound, "no connected node has the block"), false},
		{api.Errorf(api.CodeUnavailable, "no holder answers"), false},
		{context.DeadlineExceeded, false},
		{api.Errorf(api.CodeUnavailable, "the node %w", api.ErrNodeAway), true},
		{errors.New("input/output error"), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			a, b, c := w.members[0], w.members[1], w.members[2]
			for _, m := range w.members {
				m.set(nil)
			}
			a.deps.Node = failingNode{a, test.err}
			c.failed.record(b.id, w.pin.Cid, failed, "gone")
			w.view = []api.PeerView{{State: api.PeerUp, Report: api.PeerReport{Peer: c.id, Conditions: c.Conditions()}}}
			for name, run := range map[string]func(context.Context){"proofs": a.Run, "examiner": a.Examine} {
				workers := workertest.Start(t, worker.Loop(name, run))
				time.Sleep(3 * challengeInterval)
				if status := workers.Status(name); (status.Failures > 0) != test.fails || status.Failures+status.Successes == 0 {
					t.Errorf("%v: %+v", test.err, status)
				}
			}
		})
	}
}
