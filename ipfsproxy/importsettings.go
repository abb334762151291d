package ipfsproxy

import (
	"context"
	"encoding/json"

	"github.com/dustin/go-humanize"
)

// importSettings is the Import section of the node's config, which an adopted repository may have.
// Zero values mean Kubo's defaults.
type importSettings struct {
	CidVersion                        *int
	HashFunction                      string
	UnixFSRawLeaves                   *bool
	UnixFSChunker                     string
	UnixFSDAGLayout                   string
	UnixFSFileMaxLinks                int
	UnixFSDirectoryMaxLinks           int
	UnixFSHAMTDirectoryMaxFanout      int
	UnixFSHAMTDirectorySizeThreshold  json.RawMessage // a number, or a string such as 256KiB
	UnixFSHAMTDirectorySizeEstimation string
}

// hamtThreshold returns the size in bytes above which a directory becomes a HAMT, or 0 for Kubo's default.
func (s importSettings) hamtThreshold() int {
	text := string(s.UnixFSHAMTDirectorySizeThreshold)
	_ = json.Unmarshal(s.UnixFSHAMTDirectorySizeThreshold, &text) // unquotes a string; leaves a number as it is
	size, err := humanize.ParseBytes(text)
	if err != nil {
		return 0 // not set; Kubo rejects invalid values at startup
	}
	return int(size)
}

// importSettings reads the node's Import section and caches it: the config does not change while
// the node runs. If the node returns an error, as it does without that section, the defaults apply.
func (p *proxy) importSettings(ctx context.Context) importSettings {
	p.mu.Lock()
	known := p.imports
	p.mu.Unlock()
	if known != nil {
		return *known
	}
	var set struct{ Value importSettings }
	body, err := p.callNode(ctx, "config", "Import")
	if err == nil {
		err = json.Unmarshal(body, &set)
	}
	if ctx.Err() != nil {
		return importSettings{} // the request is about to fail anyway
	}
	if err != nil {
		p.deps.Logger.Debug("IPFS node has no Import config; using defaults", "error", err)
		set.Value = importSettings{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.imports = &set.Value
	return set.Value
}
