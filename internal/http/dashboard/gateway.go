package dashboard

import (
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Gateway describes the gateway of the peer that serves the dashboard.
type Gateway struct {
	URLs      []string // where clients reach it, if known
	Routing   bool     // it serves /routing/v1
	Trustless bool     // it serves only blocks, CARs and IPNS records
}

// Below returns each URL with a path.
func (g Gateway) Below(path string) (urls []string) {
	for _, base := range g.URLs {
		urls = append(urls, strings.TrimSuffix(base, "/")+path)
	}
	return urls
}

// Link returns the address of content at the first URL, or "" if there is none. g may be nil.
func (g *Gateway) Link(c api.Cid) string {
	if g == nil || len(g.URLs) == 0 {
		return ""
	}
	link := g.Below("/ipfs/" + c.String())[0]
	if g.Trustless {
		link += "?format=car"
	}
	return link
}
