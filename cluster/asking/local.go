package asking

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Tracker is the local pin tracker.
type Tracker interface {
	StatusAll(q api.StatusQuery) iter.Seq2[api.PinInfo, error]
	Recover(c cid.Cid) (bool, error)
	RecoverAll() iter.Seq2[api.PinInfo, error]
	Scrub(req api.ScrubRequest) (api.Scrub, error)
}

// Node is this peer's IPFS node.
type Node interface {
	ID() peer.ID
	Addresses() []multiaddr.Multiaddr
	// RepoID returns api.ErrNodeAway while an external node is unreachable or the node has lost its repository.
	RepoID(ctx context.Context) (string, error)
}

// Local serves this peer's own pin statuses.
type Local struct {
	cfg     Config
	state   *state.Pinset
	tracker Tracker
	node    Node
}

// NewLocal returns the service that reports, retries and scrubs this peer's own pins.
func NewLocal(cfg Config, pinset *state.Pinset, tracker Tracker, node Node) *Local {
	return &Local{cfg: cfg, state: pinset, tracker: tracker, node: node}
}

// checkNode returns an error if the IPFS node is unavailable. No pin is then reported as pinned
// (INV-STATUS).
func (c *Local) checkNode(ctx context.Context) error {
	if _, err := c.node.RepoID(ctx); errors.Is(err, api.ErrNodeAway) {
		return err
	}
	return nil
}

// LocalStatus returns this peer's status for a pin.
func (c *Local) LocalStatus(ctx context.Context, id api.Cid) (api.PinInfo, error) {
	if err := c.checkNode(ctx); err != nil {
		return api.PinInfo{Cid: id, Peer: c.cfg.Self}, err
	}
	pin, exists, err := c.state.Get(id.Cid)
	if err != nil {
		return api.PinInfo{}, err
	}
	return c.localStatus(id, pin, exists)
}

func (c *Local) localStatus(id api.Cid, pin api.Pin, exists bool) (api.PinInfo, error) {
	info, known := api.PinInfo{}, false
	for reported, err := range c.tracker.StatusAll(api.StatusQuery{Cids: []api.Cid{id}}) {
		if err != nil {
			return api.PinInfo{Cid: id, Peer: c.cfg.Self}, err
		}
		info, known = reported, true
	}
	info.Cid, info.Name, info.Peer = id, pin.Name, c.cfg.Self
	switch {
	case known:
	case !exists:
		info.Status, info.Timestamp = api.StatusUnpinned, time.Now()
	case pin.AllocatedTo(c.cfg.Self):
		info.Status, info.Timestamp = api.StatusPinQueued, pin.LastRequested() // committed, but not yet seen by the tracker
	default:
		info.Status, info.Timestamp = api.StatusRemote, pin.LastRequested()
	}
	c.identity().write(&info.PinInfoShort)
	return info, nil
}

// peerIdentity holds the fields of a status that identify the peer. Building them costs more than
// reading a status, so a listing does it once.
type peerIdentity struct {
	name      string
	ipfs      peer.ID
	addresses []multiaddr.Multiaddr
}

func (c *Local) identity() peerIdentity {
	return peerIdentity{name: c.cfg.Name, ipfs: c.node.ID(), addresses: c.node.Addresses()}
}

func (s peerIdentity) write(short *api.PinInfoShort) {
	short.PeerName, short.IPFS, short.IPFSAddresses = s.name, s.ipfs, s.addresses
}

// restore fills in the peer's name, IPFS ID and addresses, which a status listing may send only
// with its first item.
func (s *peerIdentity) restore(short *api.PinInfoShort) {
	if short.PeerName != "" || short.IPFS != "" {
		*s = peerIdentity{name: short.PeerName, ipfs: short.IPFS, addresses: short.IPFSAddresses}
	} else {
		s.write(short)
	}
}

// LocalStatusAll streams the local tracker's statuses, ordered by CID bytes.
func (c *Local) LocalStatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	if err := c.checkNode(ctx); err != nil {
		return func(yield func(api.PinInfo, error) bool) { yield(api.PinInfo{}, err) }
	}
	return c.withIdentity(ctx, c.tracker.StatusAll(q), q.SignedOnce)
}

// LocalRecover retries a failed pin on this peer now.
func (c *Local) LocalRecover(ctx context.Context, id api.Cid) (api.PinInfo, error) {
	if _, err := c.tracker.Recover(id.Cid); err != nil {
		return api.PinInfo{}, err
	}
	return c.LocalStatus(ctx, id)
}

// LocalRecoverAll retries all failed pins on this peer now and streams those it queued.
func (c *Local) LocalRecoverAll(ctx context.Context) iter.Seq2[api.PinInfo, error] {
	return c.withIdentity(ctx, c.tracker.RecoverAll(), false)
}

// LocalScrub starts or pauses the local scrub as requested and returns its progress.
func (c *Local) LocalScrub(_ context.Context, req api.ScrubRequest) (api.Scrub, error) {
	return c.tracker.Scrub(req)
}

func (c *Local) withIdentity(ctx context.Context, items iter.Seq2[api.PinInfo, error], once bool) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		own, first := c.identity(), true
		for info, err := range items {
			err = cmp.Or(err, ctx.Err())
			info.Peer = c.cfg.Self
			if first || !once {
				own.write(&info.PinInfoShort)
				first = false
			}
			if !yield(info, err) || err != nil {
				return
			}
		}
	}
}
