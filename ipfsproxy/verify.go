package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

var pinVerifyOptions = []option{{"verbose", "", boolOpt}, {"quiet", "q", boolOpt}}

// verifyOutput is the result of pin/verify for one pin.
type verifyOutput struct {
	Cid      string    `json:",omitempty"`
	Err      string    `json:",omitempty"` // Kubo's field; always empty
	Ok       bool      `json:",omitempty"`
	BadNodes []badNode `json:",omitempty"`
	Copies   int       `json:",omitempty"` // the complete ones of a pin that is not ok; not in Kubo

	quiet bool
}

// badNode is Kubo's record of a missing block. Here it describes a holder with an incomplete copy.
type badNode struct{ Cid, Err string }

func (v verifyOutput) text() string {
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

// pinVerify checks the status of all recursive pins. A pin is ok if it is stored.
func (p *proxy) pinVerify(ctx context.Context, c *call, a *response) error {
	verbose, quiet := c.flag("verbose", false), c.flag("quiet", false)
	if verbose && quiet {
		return errors.New("the --verbose and --quiet options can not be used at the same time")
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	query := api.StatusQuery{Pins: api.PinFilter{Types: []api.PinType{api.TypeData}}, OmitRemote: true}
	for info, err := range p.deps.Service.StatusAll(ctx, query) {
		if err == nil {
			err = ctx.Err() // after a timeout, holders would look unreachable and their pins broken
		}
		if err != nil {
			return err
		}
		pin, err := p.deps.Service.Allocation(ctx, info.Cid)
		if errors.Is(err, api.ErrNotFound) || err == nil && (!isRecursive(pin) || pin.IsFiles()) {
			continue
		}
		if err != nil {
			return err
		}
		have := copies.Of(pin, info)
		out := verifyOutput{Cid: enc.encode(info.Cid.Cid), Ok: have.Stored(), quiet: quiet}
		if out.Ok && !verbose {
			continue
		}
		if !out.Ok && !quiet {
			out.BadNodes, out.Copies = incompleteCopies(out.Cid, info), have.Complete
		}
		if err := a.emit(out); err != nil {
			return err
		}
	}
	return nil
}

// incompleteCopies describes each allocated peer that lacks a complete copy of c.
func incompleteCopies(c string, info api.GlobalPinInfo) []badNode {
	var out []badNode
	for _, peer := range copies.In(info).Holders() {
		if peer.Complete() {
			continue
		}
		text := fmt.Sprintf("%s on peer %s", peer.Trusted(), peer.PeerName)
		if peer.Problem() != "" {
			text += ": " + peer.Problem()
		}
		out = append(out, badNode{Cid: c, Err: text})
	}
	return out
}
