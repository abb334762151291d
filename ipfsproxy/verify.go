package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

var pinVerifyOptions = []option{{"verbose", "", isBool}, {"quiet", "q", isBool}}

// verified tells of one pin whether it is complete.
type verified struct {
	Cid      string    `json:",omitempty"`
	Err      string    `json:",omitempty"` // Kubo's field; always empty
	Ok       bool      `json:",omitempty"`
	BadNodes []badNode `json:",omitempty"`

	quiet bool
}

// badNode is what a pin lacks: here a holder that does not have it.
type badNode struct{ Cid, Err string }

func (v verified) text() string {
	switch {
	case v.quiet:
		return v.Cid + "\n"
	case v.Ok:
		return v.Cid + " ok\n"
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%s broken\n", v.Cid)
	for _, bad := range v.BadNodes {
		fmt.Fprintf(&out, "  %s: %s\n", bad.Cid, bad.Err)
	}
	return out.String()
}

// pinVerify asks the holders of all recursive pins: one is complete when as many have
// it whole as it must have replicas.
func (p *proxy) pinVerify(ctx context.Context, c *call, a *answer) error {
	verbose, quiet := c.on("verbose", false), c.on("quiet", false)
	if verbose && quiet {
		return errors.New("the --verbose and --quiet options can not be used at the same time")
	}
	write, err := c.writer()
	if err != nil {
		return err
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	for info, err := range p.deps.Service.StatusAll(ctx, api.StatusQuery{Pins: api.PinFilter{Types: []api.PinType{api.TypeData}}}) {
		if err == nil {
			err = ctx.Err() // after a timeout, holders would look unreachable and their pins broken
		}
		if err != nil {
			return err
		}
		pin, err := p.deps.Service.Allocation(ctx, info.Cid)
		if errors.Is(err, api.ErrNotFound) || err == nil && (!isWhole(pin) || pin.IsFiles()) {
			continue
		}
		if err != nil {
			return err
		}
		out := verified{Cid: write.write(info.Cid.Cid), Ok: countPinned(info) >= pin.Needed(), quiet: quiet}
		if out.Ok && !verbose {
			continue
		}
		if !out.Ok && !quiet {
			out.BadNodes = lacking(out.Cid, info)
		}
		if err := a.emit(out); err != nil {
			return err
		}
	}
	return nil
}

func countPinned(info api.GlobalPinInfo) (pinned int) {
	for _, peer := range info.PeerMap {
		if peer.Status == api.StatusPinned {
			pinned++
		}
	}
	return pinned
}

// lacking says of each peer that shall hold a pin and has not all of it why.
func lacking(c string, info api.GlobalPinInfo) []badNode {
	var out []badNode
	for _, id := range slices.Sorted(maps.Keys(info.PeerMap)) {
		peer := info.PeerMap[id]
		if peer.Status == api.StatusPinned || peer.Status == api.StatusRemote {
			continue
		}
		text := fmt.Sprintf("%s on peer %s", peer.Status, peer.PeerName)
		if peer.Error != "" {
			text += ": " + peer.Error
		}
		out = append(out, badNode{Cid: c, Err: text})
	}
	return out
}
