package ipfsproxy

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/ignored"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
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
	for i, p := range params {
		if params[i].Unused = r.unused[p.Name]; params[i].Unused == nil && r.pins {
			params[i].Unused = ops.UnusedPinOption(p.Name)
		}
	}
	return params
}

// conditions maps options to their httproute.Param.Unused.
type conditions map[string]func(query url.Values, value string) string

var (
	unusedOfAdd = conditions{
		"name": httproute.With("pin-name"),
		"layout": func(query url.Values, value string) string {
			if value != "" && value != "balanced" && value != "trickle" {
				return "unless the value is balanced or trickle"
			}
			return when(isSet(query, value != "trickle", "trickle", "t") && value != "", "with trickle")
		},
		"inline-limit": func(query url.Values, value string) string { // the ipfs command always sends the default
			return when(value != strconv.Itoa(defaultInlineLimit) && !isSet(query, true, "inline"), "without inline")
		},
		"preserve-mode": func(query url.Values, _ string) string {
			mode, _ := strconv.ParseUint(query.Get("mode"), 0, 32) // 0 for a pin mode
			return when(mode != 0 && isSet(query, true, "preserve-mode"), "with mode")
		},
		"preserve-mtime": func(query url.Values, _ string) string {
			return when(httproute.IsOn(query.Get("mtime")) && isSet(query, true, "preserve-mtime"), "with mtime")
		},
	}
	unusedOfPinAdd = conditions{
		"max-depth": func(query url.Values, value string) string {
			return when(httproute.IsOn(value) && (isSet(query, false, "recursive", "r") || query.Get("type") == "direct"), "on a direct pin")
		},
		"type": func(query url.Values, value string) string {
			if value != "" && value != "direct" && value != "recursive" {
				return "unless the value is direct or recursive"
			}
			return when(value == "recursive" && isSet(query, false, "recursive", "r"), "on a direct pin")
		},
	}
)

func when(holds bool, condition string) string {
	if holds {
		return condition
	}
	return ""
}

// isSet reports whether query gives a boolean option the value want, under one of its names.
func isSet(query url.Values, want bool, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		value, err := kuborpc.ParseBool(query.Get(name))
		return query.Has(name) && err == nil && value == want
	})
}

// warnOfIgnored names the parts of a request that its command does not read, except the parts of an upload.
func (c *call) warnOfIgnored(h http.Header, found route) {
	ignored.Query(h, found.params(), c.values)
	ignored.Doubled(h, c.doubled)
	if !found.variadic {
		ignored.Surplus(h, c.args[len(found.args):])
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
