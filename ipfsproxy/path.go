package ipfsproxy

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multibase"

	"github.com/holdfast-ipfs/holdfast/api"
)

// resolve returns the CID that a CID or path argument refers to.
func (p *proxy) resolve(ctx context.Context, arg string) (api.Cid, error) {
	c, path, err := api.ParsePath(arg)
	if err != nil || path == "" {
		return c, err
	}
	return p.deps.Service.Resolve(ctx, path) // the error names the path
}

// cidEncoder formats CIDs in the requested multibase.
type cidEncoder struct {
	base    multibase.Encoder
	upgrade bool // convert CIDv0 to CIDv1
}

func (c *call) cidEncoder() (cidEncoder, error) {
	out := cidEncoder{base: multibase.MustNewEncoder(multibase.Base32)}
	if name := c.text("cid-base"); name != "" {
		base, err := multibase.EncoderByName(name)
		if err != nil {
			return cidEncoder{}, err
		}
		// CIDv0 exists only in base58btc.
		out = cidEncoder{base: base, upgrade: base.Encoding() != multibase.Base58BTC}
	}
	if c.has("upgrade-cidv0-in-output") {
		out.upgrade = c.flag("upgrade-cidv0-in-output", false)
	}
	return out, nil
}

func (w cidEncoder) encode(c cid.Cid) string {
	if w.upgrade && c.Version() == 0 {
		c = cid.NewCidV1(c.Type(), c.Hash())
	}
	return c.Encode(w.base)
}
