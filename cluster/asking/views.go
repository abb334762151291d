package asking

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// isScoped reports whether namespace names a single namespace, as opposed to all of them.
func isScoped(namespace string) bool { return namespace != "" && namespace != api.AllNamespaces }

// pinIn returns the pin for c with one namespace's options, or the shared pin if namespace is "" or
// means all namespaces.
func pinIn(pinset *state.Pinset, namespace string, c cid.Cid) (api.Pin, bool, error) {
	if isScoped(namespace) {
		return pinset.View(namespace, c)
	}
	pin, exists, err := pinset.Get(c)
	if hides(namespace, pin.Namespace) {
		return api.Pin{}, false, err
	}
	return pin, exists, err
}

// hides reports whether a query for all namespaces omits a stored pin with this Namespace, because it is only
// in a trash. The cluster's own queries name no namespace, and include it.
func hides(queried, stored string) bool { return queried == api.AllNamespaces && trash.Is(stored) }

// pinsIn reads into pins the pin for each CID, as the namespace sees it; the zero Pin if there is none.
func pinsIn(pinset *state.Pinset, namespace string, cids []cid.Cid, pins []api.Pin) error {
	err := pinset.GetMany(cids, pins)
	for i := 0; i < len(pins) && err == nil; i++ {
		if hides(namespace, pins[i].Namespace) || pins[i].IsShard() {
			pins[i] = api.Pin{}
		} else if isScoped(namespace) && (pins[i].Claimed || namespace != api.DefaultNamespace) {
			var exists bool
			if pins[i], exists, err = pinset.View(namespace, cids[i]); !exists {
				pins[i] = api.Pin{}
			}
		}
	}
	return err
}

// asPlaced adjusts a namespace's view of a pin so that AllocatedTo is right even if another
// namespace has pinned the content on every peer.
func asPlaced(view api.Pin) api.Pin {
	if view.Claimed && len(view.Allocations) == 0 {
		view.ReplicationFactorMin, view.ReplicationFactorMax = api.Everywhere, api.Everywhere
	}
	return view
}

// hasAllPins reports whether a query for namespace covers the entire pinset: it means all
// namespaces, or it is the default one and neither another nor a trash has pins.
func (c *Statuses) hasAllPins(ctx context.Context, namespace string) bool {
	if namespace != api.DefaultNamespace {
		return !isScoped(namespace)
	}
	c.agreement.CatchUp(ctx)
	if !c.state.HasClaims() {
		return true
	}
	return !slices.ContainsFunc(c.state.Namespaces(), func(n api.Namespace) bool { return n.Name != namespace && n.Usage.Pins > 0 || n.Trash.Pins > 0 })
}

// mergeAdvantage is about how many times cheaper a status is in a full listing than in a request by CID.
const mergeAdvantage = 4

// hasMostPins reports whether merging the statuses of all pins is the cheapest way to list those of
// a namespace.
func (c *Statuses) hasMostPins(ctx context.Context, namespace string) bool {
	if c.hasAllPins(ctx, namespace) {
		return true
	}
	if namespace != api.DefaultNamespace {
		return false
	}
	own, err := c.state.Count(ctx, api.PinFilter{Namespace: namespace})
	return err == nil && own*mergeAdvantage >= c.state.Size()
}

// StatusIn is Status for one namespace. A CID that only other namespaces have is reported like one that none has.
func (c *Statuses) StatusIn(ctx context.Context, namespace string, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.callHoldersIn(ctx, namespace, id, local, c.Status)
}

// RecoverIn is Recover for one namespace. It does nothing to a CID that the namespace has not pinned.
func (c *Statuses) RecoverIn(ctx context.Context, namespace string, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return c.callHoldersIn(ctx, namespace, id, local, c.Recover)
}

func (c *Statuses) callHoldersIn(ctx context.Context, namespace string, id api.Cid, local bool,
	call func(context.Context, api.Cid, bool) (api.GlobalPinInfo, error)) (api.GlobalPinInfo, error) {
	if !isScoped(namespace) {
		info, err := call(ctx, id, local)
		if hides(namespace, info.Namespace) {
			return c.unpinnedStatus(id, local), err
		}
		return info, err
	}
	c.agreement.CatchUp(ctx)
	if namespace != api.DefaultNamespace || c.state.HasClaims() || c.isShard(id) {
		if _, exists, err := c.state.View(namespace, id.Cid); err != nil || !exists {
			return c.unpinnedStatus(id, local), err
		}
	}
	info, err := call(ctx, id, local)
	if err != nil || !info.Claimed && namespace == api.DefaultNamespace {
		return info, err
	}
	info, exists, err := c.StatusAsSeenIn(namespace, info)
	if !exists {
		return c.unpinnedStatus(id, local), err
	}
	return info, err
}

// unpinnedStatus returns the status of a CID that is not pinned. It calls no peer, because neither an
// answer nor its timing may depend on other namespaces.
func (c *Statuses) unpinnedStatus(id api.Cid, local bool) api.GlobalPinInfo {
	members := []peer.ID{c.cfg.Self}
	if !local {
		members = c.peers.Members()
	}
	info := api.Pin{Cid: id}.GlobalInfo()
	for _, member := range members {
		info.PeerMap[member.String()] = c.localView(member, api.StatusUnpinned, time.Now(), "")
	}
	return info
}

// StatusAsSeenIn converts the status of a pin that namespaces may share to what one of them may
// see, reusing its PeerMap. It returns false if that namespace has not pinned the CID.
func (c *Statuses) StatusAsSeenIn(namespace string, info api.GlobalPinInfo) (api.GlobalPinInfo, bool, error) {
	view, exists, err := c.state.View(namespace, info.Cid.Cid)
	if err != nil || !exists {
		return api.GlobalPinInfo{}, false, err
	}
	out := view.GlobalInfo()
	if out.PeerMap = info.PeerMap; view.Mode.MaxDepth() < 0 {
		out.Sharding = info.Sharding
	}
	return out, true, c.restrict(namespace, out)
}

// listsRemoved reports whether a listing has the CIDs that have left the pinset and are still being unpinned. Each may
// have been the last pin of another namespace, if there is one, so that needs the scope whose alerts name all CIDs.
func (c *Statuses) listsRemoved(ctx context.Context, namespace string) bool {
	isOther := func(n api.Namespace) bool { return n.Name != namespace }
	return c.hasAllPins(ctx, namespace) && (api.CallerOf(ctx).May(api.ScopeMetrics) || !slices.ContainsFunc(c.state.Namespaces(), isOther))
}

// inDefault converts a pin's status to what the default namespace may see. The result has no CID
// if it may not see the pin. removed is the result of listsRemoved.
func (c *Statuses) inDefault(info api.GlobalPinInfo, q api.StatusQuery, removed bool) (api.GlobalPinInfo, error) {
	switch {
	case info.Namespace != "":
		return api.GlobalPinInfo{}, nil
	case info.Created.IsZero() && !removed: // being unpinned, so its namespace is no longer known
		return api.GlobalPinInfo{}, nil
	case !info.Claimed:
		return info, nil
	}
	info, _, err := c.StatusAsSeenIn(api.DefaultNamespace, info)
	keepMatching(info, q)
	return info, err
}

// statusOfViews fetches the statuses of pins as the namespace of q.Pins may see them.
func (c *Statuses) statusOfViews(ctx context.Context, views []api.Pin, q api.StatusQuery) ([]api.GlobalPinInfo, error) {
	if !isScoped(q.Pins.Namespace) || !slices.ContainsFunc(views, func(view api.Pin) bool { return view.Claimed }) {
		return c.StatusOf(ctx, views, q), nil
	}
	for i := range views {
		views[i] = asPlaced(views[i])
	}
	// The namespace's size limits can change a status, so filter later.
	infos := c.StatusOf(ctx, views, api.StatusQuery{Local: q.Local, OmitRemote: !q.Shows(api.StatusRemote), Holdings: q.Holdings})
	for _, info := range infos {
		if err := c.restrict(q.Pins.Namespace, info); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(infos, func(info api.GlobalPinInfo) bool { return !keepMatching(info, q) }), nil
}

// restrict rewrites the peers' statuses in info so that they reveal nothing of other namespaces'
// pins of the same CID.
func (c *Statuses) restrict(namespace string, info api.GlobalPinInfo) error {
	if !info.Claimed {
		return nil
	}
	own, err := c.restrictionIn(namespace, info.Cid)
	for member, short := range info.PeerMap {
		info.PeerMap[member] = own.apply(short)
	}
	return err
}

// restrictSizes limits the size of each pin to what the namespace itself has pinned of that CID.
func (c *Statuses) restrictSizes(namespace string, views []api.Pin, sizes []api.Amount) error {
	for i, view := range views {
		if !isScoped(namespace) || !view.Claimed || sizes[i].Pins == 0 {
			continue
		}
		own, err := c.restrictionIn(namespace, view.Cid)
		if err != nil {
			return err
		}
		own.shallow = false // the sizes are those of the views already
		short := own.apply(api.PinInfoShort{Status: api.StatusPinned, Blocks: sizes[i].Blocks, Bytes: sizes[i].Bytes})
		if sizes[i].Blocks, sizes[i].Bytes = short.Blocks, short.Bytes; short.Status != api.StatusPinned {
			sizes[i] = api.Amount{}
		}
	}
	return nil
}

func (c *Statuses) restrictionIn(namespace string, id api.Cid) (restriction, error) {
	claims, err := c.state.ClaimsOf(namespace, id.Cid)
	if err != nil || len(claims) == 0 {
		return restriction{}, err
	}
	placed := api.Pin{PinOptions: claims[0].Options}
	if placed.Mode != api.ModeRecursive { // a recursive claim implies that the shared pin is recursive
		placed, _, err = c.state.Get(id.Cid)
	}
	return restrictionOf(claims, placed.Mode), err
}
