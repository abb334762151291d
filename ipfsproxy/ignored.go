package ipfsproxy

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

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
		params[i].Unused, params[i].Conflicts = r.unused[p.Name], slices.Contains(conflictingOptions, p.Name)
		if params[i].Unused == nil && r.pins {
			params[i].Unused, params[i].Conflicts = ops.UnusedPinOption(p.Name), ops.PinOptionConflicts(p.Name)
		}
	}
	return params
}

// conditions maps options to their httproute.Param.Unused.
type conditions map[string]func(query url.Values, value string) string

var (
	// conflictingOptions are those with conditions that Kubo does not have, so that its clients never meet a refusal.
	conflictingOptions = []string{"layout", "max-depth", "type"}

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

// isClusterOption reports whether a parameter that a command does not have asks, in any spelling, for a pin option or
// for storing nothing. Kubo's clients send none of those, but many others that Kubo ignores.
func isClusterOption(name, value string) bool {
	normal := strings.NewReplacer("-", "", "_", "", "factor", "")
	given := normal.Replace(strings.ToLower(name))
	if !httproute.IsOn(value) || name == "mode" && value == string(api.ModeRecursive) {
		return false
	}
	return strings.HasPrefix(given, "replica") || strings.HasPrefix(name, "meta-") || given == "onlyhash" ||
		slices.ContainsFunc(api.Options, func(o *api.Option) bool {
			return slices.ContainsFunc(o.Params, func(p api.Param) bool { return normal.Replace(p.Name) == given })
		})
}

// checkIgnored refuses or warns of the parts of a request that its command does not read, except the parts of an upload.
func (c *call) checkIgnored(h http.Header, found route) error {
	declared, values := found.params(), maps.Clone(c.values)
	var foreign []string
	for name := range c.values {
		if !ignored.Declares(declared, name) && !isClusterOption(name, c.values.Get(name)) {
			foreign = append(foreign, name)
			delete(values, name)
		}
	}
	lost, harmless := ignored.Query(declared, values)
	harmless = append(harmless, ignored.Unknown(foreign))
	if slices.Equal(c.doubled, []string{"encoding"}) {
		harmless = append(harmless, ignored.Doubled(c.doubled))
	} else {
		lost = append(lost, ignored.Doubled(c.doubled))
	}
	if !found.variadic {
		harmless = append(harmless, ignored.Surplus(c.args[len(found.args):]))
	}
	switch {
	case found.file != "":
		c.form.CheckFields = ignored.Stored
	case found.stdin && c.upload != nil:
		harmless = append(harmless, ignored.Parts(c.upload))
	default:
		if body, hasFields := ignored.Body(c.request); hasFields && c.upload == nil {
			lost = append(lost, body)
		} else {
			harmless = append(harmless, body)
		}
	}
	ignored.Warn(h, harmless...)
	return ignored.Refusal(lost...)
}

// warn adds a warning to the headers, unless the response has begun.
func (a *response) warn(text string) {
	if a.w.status == 0 {
		httproute.Warn(a.w.Header(), text)
	}
}
