package drainwarning

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// inventoryTimeout bounds the scan of a node's pins.
const inventoryTimeout = 3 * time.Second

// Node lists the pins that were made directly on the IPFS node.
type Node interface {
	UserPins(context.Context) iter.Seq2[api.NodePin, error]
}

// embeddedNode is a Node whose IPNS keys leave the cluster with its peer.
type embeddedNode interface {
	NameKeys(context.Context) ([]string, error)
}

// Checker lists the IPFS node pins and IPNS keys that would be lost if a peer were drained and removed.
type Checker struct {
	Self   peer.ID
	Node   Node
	GetPin func(cid.Cid) (api.Pin, bool, error)
	Remote func(context.Context, peer.ID) ([]string, error) // calls DrainWarnings on another peer
}

// Of returns the warnings for draining the given peer. If it cannot be asked, a warning says so.
func (c Checker) Of(ctx context.Context, id peer.ID) []string {
	if id == c.Self {
		return c.DrainWarnings(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*inventoryTimeout)
	defer cancel()
	warnings, err := c.Remote(ctx, id)
	if err != nil { // the peer is down or runs an older version
		return []string{uncheckedWarning(err)}
	}
	return warnings
}

func uncheckedWarning(err error) string {
	return fmt.Sprintf("a drain moves neither the IPFS node's own pins nor its IPNS keys, and the peer could not be checked for them (%v); "+
		"run 'cluster-ctl ipfs pins' and 'ipfs key list' on that peer to list them", err)
}

// DrainWarnings describes this peer's IPNS keys and the pins of its IPFS node that the cluster
// lacks. It returns none for an external node, which outlives its peer.
func (c Checker) DrainWarnings(ctx context.Context) (warnings []string) {
	node, embedded := c.Node.(embeddedNode)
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
		warnings = append(warnings, fmt.Sprintf(
			"the peer's IPNS keys (%d: %s) are not moved, and their names expire unless another peer has the key; "+
				"keep its data directory and import them elsewhere ('ipfs key import')", n, strings.Join(keys[:min(n, 10)], ", ")))
	}
	count, err := c.countNodePins(ctx)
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
func (c Checker) countNodePins(ctx context.Context) (count int, err error) {
	for pin, err := range c.Node.UserPins(ctx) {
		if err != nil {
			return count, err
		}
		kept, exists, err := c.GetPin(pin.Cid.Cid)
		if err != nil {
			return count, err
		}
		if !exists || !kept.Mode.Covers(pin.Mode) {
			count++
		}
	}
	return count, nil
}
