package pinsvc

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// metaItem is the form of the parameter meta that addMeta reads.
var metaItem = route.Param{Name: "meta[KEY]"}

// checkIgnored refuses or warns of the parts of a request that its route does not read.
func checkIgnored(h http.Header, r *http.Request, of *route.Route) error {
	declared := of.All()
	if len(of.Params) > 0 { // the listing
		declared = append(declared, metaItem)
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil && ignored.DependsOnInput(of) {
		return ignored.Refusal(ignored.InvalidQuery)
	} else if err != nil {
		ignored.Warn(h, ignored.InvalidQuery)
	}
	return ignored.Check(h, r, of, declared, query)
}

// checkIgnored refuses the pin that was decoded from data if it would lose a field or an option. Origins are only hints.
func (b pinBody) checkIgnored(h http.Header, data []byte) error {
	var options, origins []string
	for _, option := range api.Options {
		for _, param := range option.Params {
			if _, given := b.Meta[metaPrefix+param.Name]; given && !option.InMeta {
				options = append(options, metaPrefix+param.Name)
			}
		}
	}
	for _, text := range b.Origins {
		if _, err := api.ParseOrigins([]string{text}); err != nil {
			origins = append(origins, text)
		}
	}
	ignored.Warn(h, ignored.Describe("invalid origins have no effect (%s); give multiaddrs that end in /p2p/ID", origins))
	return cmp.Or(ignored.JSON[pinBody](data), ignored.Refusal(ignored.Describe("these meta keys set no option (%s); use the REST API for those options", options)))
}
