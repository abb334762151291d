package ops

import (
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

const cidProfileName = "cid-profile"

// cidProfile must follow the parameter format, and precede those that override the profile.
var cidProfile = param.Param[api.AddParams]{
	Docs: []route.Param{{Name: cidProfileName, Kind: route.Text,
		Description: "`" + api.CidProfileV1 + "` for the CIDs of that [profile](../reference/cid-profile.md); it changes the defaults of " +
			"`chunker`, `raw-leaves` and `cid-version`"}},
	Read: readCidProfile,
	Write: func(p *api.AddParams, to param.Target) error {
		if name := p.CidProfile(); name != "" {
			to.Query.Set(cidProfileName, name)
			RequireCidProfile(to.Query)
		}
		return nil
	},
}

func readCidProfile(p *api.AddParams, from param.Source) error {
	name := from.Query.Get(cidProfileName)
	if p.Format == api.CidProfileV1 {
		if p.Format = "unixfs"; name == "" {
			name = api.CidProfileV1
		}
	}
	switch {
	case name == "":
		return nil
	case p.Format == "car":
		return api.Errorf(api.CodeInvalid, "parameter cid-profile cannot be used with format=car, whose blocks already have CIDs; omit one of them")
	}
	return param.Invalid(cidProfileName, p.UseCidProfile(name))
}

// RequireCidProfile makes older peers refuse the query of an add that has a CID profile. They ignore an unknown
// parameter, but not an unknown format. A check of capabilities is not enough: a load balancer may send it to another
// peer than the add, and any peer may read the stored query of an upload URL.
func RequireCidProfile(query url.Values) {
	if format := query.Get("format"); query.Get(cidProfileName) == api.CidProfileV1 && (format == "" || format == "unixfs") {
		query.Set("format", api.CidProfileV1)
	}
}
