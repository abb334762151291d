package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/join"
)

// inventoryTimeout bounds the scan of a node's pins.
const inventoryTimeout = 3 * time.Second

// nameKeeper is an IPFS node whose IPNS keys leave with its peer.
type nameKeeper interface {
	NameKeys(context.Context) ([]string, error)
}

// drainWarnings tells what the drain of a peer does not move.
func (d *Daemon) drainWarnings(ctx context.Context, id peer.ID) []string {
	if id == d.ID() {
		return ownNode{d}.DrainWarnings(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*inventoryTimeout)
	defer cancel()
	warnings, err := d.remote.DrainWarnings(ctx, id)
	if err != nil { // the peer is down or runs an older version
		return []string{uncheckedWarning(err)}
	}
	return warnings
}

func uncheckedWarning(err error) string {
	return fmt.Sprintf("a drain moves neither the IPFS node's own pins nor its IPNS keys, and the peer could not be checked for them (%v); "+
		"run 'cluster-ctl ipfs pins' and 'ipfs key list' on that peer to list them", err)
}

// DrainWarnings returns the warnings for this peer. An external node has none, because it outlives its
// peer.
func (b ownNode) DrainWarnings(ctx context.Context) (warnings []string) {
	node, embedded := b.node.(nameKeeper)
	if !embedded {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryTimeout)
	defer cancel()
	keys, err := node.NameKeys(ctx)
	if err != nil {
		return []string{uncheckedWarning(err)}
	}
	if n := len(keys); n > 0 {
		warnings = append(warnings, fmt.Sprintf("the peer's IPNS keys (%d: %s) are not moved, and their names expire unless another peer has the key; "+
			"keep its data directory and import them elsewhere ('ipfs key import')", n, strings.Join(keys[:min(n, 10)], ", ")))
	}
	count, err := b.countNodePins(ctx)
	if count > 0 {
		number := fmt.Sprint(count)
		if err != nil {
			number = "at least " + number
		}
		warnings = append(warnings, fmt.Sprintf("the peer's IPFS node has pins of its own (%s) that are not in the cluster and are not moved; "+
			"run 'cluster-ctl import-pins --from-node' against that peer before it is removed, or keep its data directory", number))
	} else if err != nil {
		warnings = append(warnings, uncheckedWarning(err))
	}
	return warnings
}

// countNodePins counts the node's own pins that the pinset does not cover.
func (b ownNode) countNodePins(ctx context.Context) (count int, err error) {
	for pin, err := range b.node.UserPins(ctx) {
		if err != nil {
			return count, err
		}
		kept, exists, err := b.state.Get(pin.Cid.Cid)
		if err != nil {
			return count, err
		}
		if !exists || !kept.Mode.Covers(pin.Mode) {
			count++
		}
	}
	return count, nil
}

// warningHeirs reports the warnings of a drain at once, because an empty peer leaves before it
// reports any progress.
type warningHeirs struct {
	join.Heirs
	warn func(api.Drain)
}

func (h warningHeirs) Drain(ctx context.Context, req api.DrainRequest) (api.Drain, error) {
	drain, err := h.Heirs.Drain(ctx, req)
	if len(drain.Warnings) > 0 {
		h.warn(drain)
		drain.Warnings = nil
	}
	return drain, err
}
