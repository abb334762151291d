package state

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// RenewEventIDsCommand changes the Cluster field of all event IDs, so that earlier IDs are refused as cursors
// and never name another event. A recovery needs it, because it reuses the log indexes of the writes that were
// lost. The events and the positions of webhooks are kept.
type RenewEventIDsCommand struct {
	Salt uint32 // random
}

// Version returns the command version that introduced this command.
func (c RenewEventIDsCommand) Version() uint32 { return api.EventsSince }

// Encode returns the command as stored in the log.
func (c RenewEventIDsCommand) Encode() []byte {
	return encode(&statepb.Command{Op: &statepb.Command_RenewEventIds{RenewEventIds: &statepb.RenewEventIDsOp{Salt: c.Salt}}})
}
