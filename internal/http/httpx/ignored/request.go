package ignored

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// consistency names the parameters that every read of the pinset has.
var consistency = ops.Consistency.Sets()[0].Name

// Refusal returns the error for descriptions of unused input, or nil if all are empty.
func Refusal(found ...string) error {
	if found = slices.DeleteFunc(slices.Clone(found), func(text string) bool { return text == "" }); len(found) == 0 {
		return nil
	}
	return api.Errorf(api.CodeInvalid, "request refused: %s", strings.Join(found, "; "))
}

// Warn adds descriptions of unused input to the warnings of a response.
func Warn(h http.Header, found ...string) {
	for _, text := range found {
		route.Warn(h, text)
	}
}

// DependsOnInput reports whether a route's result could be wrong if input is ignored: it changes something, or its
// parameters select what it answers. Links to downloads and public routes collect the parameters of other programs.
func DependsOnInput(of *route.Route) bool {
	switch of.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		selects := len(of.Params) > 0 || slices.ContainsFunc(of.Sets, func(set route.Set) bool { return set.Name != consistency })
		return of.Scope != route.Public && of.Media == "" && selects
	}
	return of.Scope != route.Public
}

// Check refuses or warns of the parameters and the body that a route does not read. It waits for no body of a client
// without credentials.
func Check(h http.Header, r *http.Request, of *route.Route, declared []route.Param, query url.Values) error {
	lost, harmless := Query(declared, query)
	switch {
	case of.Body != nil || of.ReadsBody:
	case of.Scope != route.Public:
		text, _ := Body(r)
		lost = append(lost, text)
	case r.ContentLength > 0:
		lost = append(lost, unreadBody)
	}
	if Warn(h, harmless...); DependsOnInput(of) {
		return Refusal(lost...)
	}
	Warn(h, lost...)
	return nil
}
