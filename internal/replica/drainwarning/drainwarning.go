package drainwarning

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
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
	Files(context.Context) (cid.Cid, error)
}

// Checker lists what would be lost if a peer were drained and removed.
type Checker struct {
	Self    peer.ID
	Node    Node
	GetPin  func(cid.Cid) (api.Pin, bool, error)
	Remote  func(context.Context, peer.ID) ([]string, error) // calls DrainWarnings on another peer
	Uploads func(api.UploadQuery) []api.Upload               // those on this peer
	View    func() []api.PeerView
	Members func() ([]api.Member, error)
	Minimum func() int // the default minimum of replicas
}

// Of returns the warnings for draining or removing the given peer. If it cannot be asked, a warning says so.
func (c Checker) Of(ctx context.Context, id peer.ID) []string {
	return slices.Concat(c.ask(ctx, id), c.backupWarnings(id), c.minimumWarnings(id))
}

func (c Checker) minimumWarnings(id peer.ID) []string {
	members, err := c.Members()
	left := len(slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.ID == id || m.Draining }))
	if minimum := c.Minimum(); err == nil && left < minimum {
		return []string{fmt.Sprintf("replication.min is %d, but the number of other peers is %d, so adds and pins with the default replication "+
			"will be refused; add a peer, or lower it with 'cluster-ctl config set'", minimum, left)}
	}
	return nil
}

// backupWarnings goes by the peers' last reports, so it also covers a peer that is down.
func (c Checker) backupWarnings(id peer.ID) (warnings []string) {
	for _, view := range c.View() {
		switch backup := view.Report.Backup; {
		case backup == nil:
		case view.Report.Peer == id:
			warnings = []string{"no other peer is known to make backups of the pinset; set backup.folder on another peer"}
		case view.State != api.PeerDown && backup.Error == "":
			return nil
		}
	}
	return warnings
}

func (c Checker) ask(ctx context.Context, id peer.ID) []string {
	if id == c.Self {
		return c.DrainWarnings(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*inventoryTimeout)
	defer cancel()
	warnings, err := c.Remote(ctx, id)
	if err != nil { // the peer is down or runs an older version
		if slices.ContainsFunc(c.View(), func(v api.PeerView) bool { return v.Report.Peer == id && v.State == api.PeerDown }) {
			err = errors.New("it is down") // instead of the dial error of each address
		}
		return []string{uncheckedWarning(err)}
	}
	return warnings
}

func uncheckedWarning(err error) string {
	return fmt.Sprintf("the peer could not be checked for IPNS keys, an MFS tree, pins of its own IPFS node and unfinished uploads (%v); "+
		"they are not moved, so keep its data directory", err)
}

// DrainWarnings describes what only this peer stores.
func (c Checker) DrainWarnings(ctx context.Context) []string {
	warnings := c.nodeWarnings(ctx)
	if n := len(c.Uploads(api.UploadQuery{Namespace: api.AllNamespaces})); n > 0 {
		warnings = append(warnings, fmt.Sprintf("the peer has unfinished uploads (%d), which their clients must start again once it is removed", n))
	}
	return warnings
}

// nodeWarnings describes this peer's IPNS keys, its MFS tree and the pins of its IPFS node that the cluster
// lacks. It returns none for an external node, which outlives its peer.
func (c Checker) nodeWarnings(ctx context.Context) (warnings []string) {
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
			"the peer's IPNS keys (%d: %s) are not moved, and one that neither the cluster nor another peer has stops the removal; "+
				"run 'cluster-ctl name adopt --peer %s KEY' first",
			n, strings.Join(keys[:min(n, maxKeysInError)], ", "), c.Self))
	}
	warnings = append(warnings, c.filesWarnings(ctx, node)...)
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

func (c Checker) filesWarnings(ctx context.Context, node embeddedNode) []string {
	root, err := node.Files(ctx)
	if err != nil {
		return []string{fmt.Sprintf("the peer's MFS tree could not be read (%v); keep its data directory", err)}
	} else if !root.Defined() {
		return nil
	}
	if _, pinned, err := c.GetPin(root); err != nil || !pinned {
		return []string{fmt.Sprintf("the peer's current MFS tree is not pinned in the cluster; "+
			"run 'cluster-ctl pin add --wait %s' before it is removed, or keep its data directory", root)}
	}
	return []string{fmt.Sprintf("the peer's MFS tree stays pinned, but 'ipfs files' on other peers does not show it; "+
		"run 'ipfs files cp /ipfs/%s /restored' on one of them", root)}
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
