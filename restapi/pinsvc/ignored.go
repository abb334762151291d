package pinsvc

import (
	"net/http"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// metaItem is the form of the parameter meta that addMeta reads.
var metaItem = route.Param{Name: "meta[KEY]"}

// warnOfIgnored names the parts of a request that its route does not read.
func warnOfIgnored(h http.Header, r *http.Request, of *route.Route) {
	declared := of.All()
	if len(of.Params) > 0 { // the listing
		declared = append(declared, metaItem)
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		ignored.InvalidQuery(h)
	}
	ignored.Query(h, declared, query)
	ignored.Route(h, r, of)
}

// warnOfIgnored names what the pin that was decoded from data has without effect.
func (b pinBody) warnOfIgnored(h http.Header, data []byte) {
	ignored.JSON[pinBody](h, data)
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
	ignored.Warn(h, "these meta keys are stored but set no option (%s); use the REST API for those options", options)
	ignored.Warn(h, "invalid origins have no effect (%s); give multiaddrs that end in /p2p/ID", origins)
}
