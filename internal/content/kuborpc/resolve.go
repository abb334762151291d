package kuborpc

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Root is the path prefix of Kubo's RPC API.
const Root = "/api/v0"

// A Call is a request resolved to a Kubo command.
type Call struct {
	Name    string // canonical name, such as "pin/ls"
	By      By
	Scopes  []api.Scope // an authenticated caller needs all of them
	Why     string      // the reason, if By is Refused
	Locks   bool        // takes Kubo's pin lock
	Args    []string
	Options url.Values // query parameters other than "arg"
}

// Resolve finds the command of a request as Kubo does, and reports whether there is one. All path
// elements but the last must name a command exactly; the last is a subcommand or else the first
// argument. Elements are not decoded twice or lowercased, and a path that was not sent in clean
// form matches nothing. The caller must check the method: Kubo runs commands only for POST.
func Resolve(r *http.Request) (Call, bool) {
	name, ok := strings.CutPrefix(r.URL.Path, Root+"/")
	if !ok || !isAPIPath(r.URL) {
		return Call{}, false
	}
	c := Call{Name: name}
	command, ok := commands[name]
	if !ok {
		cut := strings.LastIndexByte(name, '/')
		if cut < 0 {
			return Call{}, false
		}
		if command, ok = commands[name[:cut]]; !ok || command.group {
			return Call{}, false
		}
		c.Name, c.Args = name[:cut], []string{name[cut+1:]}
	}
	if command.by == byCLI {
		return Call{}, false
	}
	var queryErr error
	c.Options, queryErr = url.ParseQuery(r.URL.RawQuery)
	c.Args = append(c.Args, c.Options["arg"]...)
	c.Options.Del("arg")
	for _, name := range cliOnlyOptions {
		c.Options.Del(name)
	}
	c.By, c.Why, c.Locks = command.by, command.why, command.locks
	c.Scopes = command.scopesFor(c)
	if command.classify != nil {
		c.By, c.Why = command.classify(c)
	}
	if queryErr != nil && c.By != Refused {
		// A partly parsed query could mean something else: 'pin ls' with too many CIDs would list all pins.
		c.By, c.Why = Refused, "invalid query string, nothing was done: "+queryErr.Error()
	}
	return c, true
}

// scopesFor returns the scopes that a call of the command needs.
func (m command) scopesFor(c Call) []api.Scope {
	switch {
	case m.anyScope:
		return nil
	case len(m.scopes) == 0:
		return []api.Scope{""} // admits nobody
	case c.Options.Has("to-files"): // with this option, add also writes to the node's MFS
		return slices.Concat(m.scopes, nodeScope)
	}
	return m.scopes
}

// isAPIPath reports whether Kubo's server would route the path, as sent, to the API. It redirects
// unclean paths, and an encoded slash does not separate the elements of Root.
func isAPIPath(u *url.URL) bool {
	sent := u.EscapedPath()
	if strings.TrimSuffix(sent, "/") != path.Clean(sent) {
		return false
	}
	for _, element := range strings.Split(Root, "/") {
		first, rest, _ := strings.Cut(sent, "/")
		if decoded, err := url.PathUnescape(first); err != nil || decoded != element {
			return false
		}
		sent = rest
	}
	return true
}

// cliOnlyOptions name files and addresses on the client's machine. They are dropped, because Kubo
// would open the files on this machine and show any JSON file as its config.
var cliOnlyOptions = []string{"repo-dir", "config-file", "config", "c", "api", "api-auth"}

// Request returns r in canonical form: the path is the command name, and all arguments are query
// parameters. The result shares its body and headers with r.
func (c Call) Request(r *http.Request) *http.Request {
	query := make(url.Values, len(c.Options)+1)
	for name, values := range c.Options {
		query[name] = values
	}
	if len(c.Args) > 0 {
		query["arg"] = slices.Clone(c.Args)
	}
	return withURL(r, Root+"/"+c.Name, query.Encode())
}

// Harmless replaces the URL of a non-POST request with that of the version command, so that it is
// safe to forward. Kubo responds to such requests by method alone and runs nothing.
func Harmless(r *http.Request) *http.Request { return withURL(r, Root+"/version", "") }

func withURL(r *http.Request, path, query string) *http.Request {
	out := r.WithContext(r.Context()) // shallow copy
	out.URL = &url.URL{Path: path, RawQuery: query}
	out.RequestURI = out.URL.RequestURI()
	return out
}

// NotFound sends Kubo's response for an unknown command.
func NotFound(w http.ResponseWriter) {
	w.Header().Set("Vary", "Origin")
	http.Error(w, "404 page not found", http.StatusNotFound)
}

// Refuse sends the reason for refusing c in Kubo's error format.
func (c Call) Refuse(w http.ResponseWriter) {
	why := c.Name + ": " + c.Why
	w.Header().Set("Vary", "Origin")
	if c.Options.Get("encoding") == "text" {
		http.Error(w, why, http.StatusForbidden)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusForbidden)
	_ = json.NewEncoder(w).Encode(struct { // the client may have disconnected
		Message string
		Code    int
		Type    string
	}{why, 0, "error"})
}

// ParseBool parses a boolean option as Kubo does: an empty value is true.
func ParseBool(text string) (bool, error) {
	if text == "" {
		return true, nil
	}
	return strconv.ParseBool(strings.ToLower(text))
}

// is reports whether a boolean option is given exactly once and equals value.
func (c Call) is(name string, value bool) bool {
	if len(c.Options[name]) != 1 {
		return false
	}
	on, err := ParseBool(c.Options.Get(name))
	return err == nil && on == value
}
