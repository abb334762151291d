package ipfsproxy

import (
	"net/http"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

// commonParams are valid with every command, besides globalOptions. Most are options of the ipfs command, which
// applies them itself and sends them too.
var commonParams = []string{"arg", "offline", "local", "L", "debug", "D", "help", "h", "ignore", "stream", "progress"}

// params returns the query parameters that a command accepts.
func (r route) params() []httproute.Param {
	var params []httproute.Param
	for _, name := range commonParams {
		params = append(params, httproute.Param{Name: name, Repeatable: true})
	}
	for _, o := range slices.Concat(globalOptions, r.options) {
		if params = append(params, httproute.Param{Name: o.name}); o.short != "" {
			params = append(params, httproute.Param{Name: o.short})
		}
	}
	for _, name := range r.unchecked {
		params = append(params, httproute.Param{Name: name})
	}
	for _, option := range api.Options {
		for _, p := range option.Params {
			if r.pins && !slices.Contains(kuboOverrides, p.Name) {
				params = append(params, httproute.Param{Name: p.Name})
			}
		}
	}
	return params
}

// warnOfIgnored names the parts of a request that its command does not read, except the parts of an upload.
func (c *call) warnOfIgnored(h http.Header, found route) {
	ignored.Query(h, found.params(), c.values)
	ignored.Warn(h, "only one value is used of an option that is given under both its names (%s); give it once", c.doubled)
	if !found.variadic {
		ignored.Warn(h, "surplus arguments have no effect (%s); omit them", c.args[len(found.args):])
	}
	switch {
	case found.file != "":
	case found.stdin && c.upload != nil:
		ignored.Parts(h, c.upload)
	default:
		ignored.Body(h, c.request)
	}
}

// warnOfParts names the parts of an upload that a finished command has not read as files.
func (c *call) warnOfParts(a *response, found route) {
	switch {
	case c.readsOneFile:
		ignored.Parts(a.w.Header(), c.upload)
	case found.file != "":
		a.warn(c.fieldsWarning())
	}
}

// fieldsWarning names the form fields that were stored as content since the last call, or returns "".
func (c *call) fieldsWarning() string { return ignored.Stored(c.form.Fields()) }

// warn adds a warning to the headers, unless the response has begun.
func (a *response) warn(text string) {
	if a.w.status == 0 {
		httproute.Warn(a.w.Header(), text)
	}
}
