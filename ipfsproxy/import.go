package ipfsproxy

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

var importOptions = append([]option{
	{"pin-roots", "", boolOpt}, {"local-only", "", boolOpt}, {"silent", "", boolOpt},
	{"stats", "", boolOpt}, {"allow-big-block", "", boolOpt},
}, fastProvide...)

// importOutput is one output of dag/import.
type importOutput struct {
	Root  *importedRoot  `json:",omitempty"`
	Stats *importedStats `json:",omitempty"`

	line string
}

type importedRoot struct {
	Cid         cid.Cid
	PinErrorMsg string
}

type importedStats struct {
	BlockCount      uint64
	BlockBytesCount uint64
}

func (v importOutput) text() string { return v.line }

// dagImport passes CAR files to the cluster's adder. The adder verifies each block, writes the blocks to
// the allocated peers and pins the complete roots. As in Kubo, any other root gets a PinErrorMsg.
func (p *proxy) dagImport(ctx context.Context, c *call, a *response) error {
	if c.flag("local-only", false) {
		return errors.New("--local-only implies --pin-roots=false and cannot be combined with --pin-roots=true; please drop one of them")
	}
	if c.flag("allow-big-block", false) {
		return unsupported("allow-big-block", "peers cannot exchange blocks over 2MiB")
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	params := api.NewAddParams()
	if params.PinOptions, err = c.pinOptions(p.deps.Wall()); err != nil {
		return err
	}
	params.Format, params.ManyRoots, params.Near = "car", !params.InShards(), true // Near prefers this peer as a holder, as for add
	var stats importedStats
	silent := a.text && c.flag("silent", false)
	err = p.deps.Adder.Add(ctx, c.upload, params, func(out api.AddedOutput) error {
		stats.BlockCount += out.Blocks
		stats.BlockBytesCount += out.Bytes
		if out.Missing == nil {
			a.warn(out.Warning)
		}
		if !out.Cid.Defined() || silent && out.Missing == nil {
			return nil
		}
		if out.Missing != nil {
			if a.text {
				return fmt.Errorf("pinning root %q FAILED: %s", enc.encode(out.Cid.Cid), out.Warning)
			}
			return a.emit(importOutput{Root: &importedRoot{Cid: out.Cid.Cid, PinErrorMsg: out.Warning}})
		}
		return a.emit(importOutput{Root: &importedRoot{Cid: out.Cid.Cid},
			line: fmt.Sprintf("Pinned root\t%s\tsuccess\n", enc.encode(out.Cid.Cid))})
	})
	if err != nil || silent || !c.flag("stats", false) {
		return err
	}
	return a.emit(importOutput{Stats: &stats, line: fmt.Sprintf("Imported %d blocks (%d bytes)\n", stats.BlockCount, stats.BlockBytesCount)})
}
