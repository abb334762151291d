package cluster

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Now returns the time on which most peers agree, which is this peer's clock unless that is wrong.
// Every time that is stored, or compared with a stored one, must come from it (INV-EXPIRY).
func (c *Cluster) Now() time.Time { return c.deps.Wall() }

// CredentialTime is Now for checking credentials. It is not before this peer's clock while CheckClock fails.
func (c *Cluster) CredentialTime() time.Time { return c.peers.CredentialTime() }

// CheckClock returns an error if no expiry may be counted from Now. Errors: no_leader, until this peer has
// compared its clock with the others after its start; conflict, if it cannot tell which is right.
func (c *Cluster) CheckClock() error { return c.peers.CheckClock() }

// AwaitClock is CheckClock, but waits for the comparison until ctx is done.
func (c *Cluster) AwaitClock(ctx context.Context) error {
	for {
		if err := c.CheckClock(); api.CodeOf(err) != api.CodeNoLeader || !backoff.Sleep(ctx, 20*time.Millisecond) {
			return err
		}
	}
}

// clockedLog keeps a leader that has just started from deciding writes until it has compared its clock.
// Callers retry, as during the election.
type clockedLog struct {
	Log
	peers *peers.Peers
}

func (l clockedLog) IsLeader() bool {
	return l.Log.IsLeader() && api.CodeOf(l.peers.CheckClock()) != api.CodeNoLeader
}
