package dashboard

import "strings"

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
