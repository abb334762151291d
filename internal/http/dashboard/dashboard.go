package dashboard

import (
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Path is the prefix of all the dashboard's URLs.
const Path = "/ui"

// Sessions identifies the user of a browser.
type Sessions interface {
	// Methods reports whether passwords are accepted, and whether requests without credentials are.
	Methods() (password, anonymous bool)
	// Present reports whether r has a session cookie, valid or not.
	Present(r *http.Request) bool
	// Login checks a user's password, or an API token if user is empty, and starts a session.
	Login(w http.ResponseWriter, r *http.Request, user, secret string) *api.Error
	Logout(w http.ResponseWriter, r *http.Request)
	// Admit calls next with the caller in the request's context (caller.Of), or else deny.
	Admit(w http.ResponseWriter, r *http.Request, next http.Handler, deny func(http.ResponseWriter, *api.Error))
}

// Config holds the dependencies of the dashboard.
type Config struct {
	API      http.Handler // the REST API, which takes the caller from the request's context
	Sessions Sessions
	PeerName string // name and version of this peer, shown after login
	Version  string
	Gateway  func() *Gateway // called for each page; it or its result is nil if there is no gateway
	Logger   *slog.Logger
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
}

type dashboard struct {
	Config
	transport transport
	client    *client.Client
	assets    func() *assets
	mux       *http.ServeMux
	origins   *http.CrossOriginProtection
}

// New returns the handler of the requests below Path.
func New(config Config) http.Handler {
	if config.Wall == nil {
		config.Wall = time.Now
	}
	if config.Gateway == nil {
		config.Gateway = func() *Gateway { return nil }
	}
	d := &dashboard{Config: config, transport: transport{config.API, config.Logger}, assets: sync.OnceValue(loadAssets),
		mux: http.NewServeMux(), origins: http.NewCrossOriginProtection()}
	var err error
	if d.client, err = client.New(client.Config{Addrs: []string{apiURL}, HTTPClient: &http.Client{Transport: d.transport}}); err != nil {
		panic(err) // the address is a constant
	}
	d.public("GET /ui/static/{name}", (*request).asset)
	d.public("GET /ui/login", (*request).loginPage)
	d.public("POST /ui/login", form((*request).login, (*request).loginPage))
	d.public("POST /ui/logout", (*request).logout)
	d.public("POST /ui/theme", form((*request).setTheme, nil))
	d.public("GET /{$}", func(v *request) error { return v.redirect(Path+"/", "") })
	d.public("GET /ui", func(v *request) error { return v.redirect(Path+"/"+strings.TrimPrefix(v.here(), Path), "") })
	for pattern, serve := range routes() {
		d.protected(pattern, serve)
	}
	return d
}

// handler serves a request. If it returns an error, it has written nothing.
type handler func(*request) error

// routes returns the pages and actions that need a caller, by http.ServeMux pattern.
func routes() map[string]handler {
	all := clusterRoutes()
	maps.Copy(all, managementRoutes())
	return all
}

// clusterRoutes returns the routes for peers and pins.
func clusterRoutes() map[string]handler {
	type v = *request
	return map[string]handler{
		"GET /ui/{$}": v.overview,

		"GET /ui/peers":                     v.peers,
		"GET /ui/peers/{peer}":              v.peer,
		"GET /ui/peers/{peer}/drain":        v.drainPreview,
		"POST /ui/peers/{peer}/drain":       form(v.drain, v.drainPreview),
		"POST /ui/peers/{peer}/maintenance": form(v.maintain, v.peer),
		"POST /ui/maintenance":              form(v.maintain, v.peers),
		"POST /ui/debug-bundle":             form(v.debugBundle, v.peers),
		"GET /ui/rebalance":                 v.rebalancePreview,
		"POST /ui/rebalance":                form(v.rebalance, v.rebalancePreview),

		"GET /ui/pins":                v.pins,
		"GET /ui/pins/new":            v.newPinPage,
		"POST /ui/pins/new":           form(v.newPin, v.newPinPage),
		"GET /ui/pins/{cid}":          v.pinStatus,
		"GET /ui/pins/{cid}/history":  v.pinHistory,
		"GET /ui/pins/{cid}/files":    v.pinFiles,
		"GET /ui/pins/{cid}/download": v.download,
		"POST /ui/pins/{cid}/retry":   form(v.retry, v.pinStatus),
		"GET /ui/pins/{cid}/unpin":    v.unpinPreview,
		"POST /ui/pins/{cid}/unpin":   form(v.unpin, v.unpinPreview),
		"GET /ui/upload":              v.uploadPage,
		"POST /ui/upload":             v.upload,

		"GET /ui/trash":          v.trash,
		"POST /ui/trash":         form(v.setTrash, v.trash),
		"POST /ui/trash/restore": form(v.restoreTrash, v.trash),
		"POST /ui/trash/purge":   form(v.purgeTrash, v.trash),

		"GET /ui/pins/{cid}/links":              v.pinLinks,
		"POST /ui/pins/{cid}/links":             form(v.createLink, v.pinLinks),
		"POST /ui/pins/{cid}/links/{id}/revoke": form(v.revokeLink, v.pinLinks),
	}
}

// managementRoutes returns the other routes.
func managementRoutes() map[string]handler {
	type v = *request
	return map[string]handler{
		"GET /ui/namespaces":                 v.namespaces,
		"POST /ui/namespaces":                form(v.createNamespace, v.namespaces),
		"GET /ui/namespaces/{name}":          v.namespacePage,
		"POST /ui/namespaces/{name}":         form(v.updateNamespace, v.namespacePage),
		"POST /ui/namespaces/{name}/remove":  form(v.removeNamespace, v.namespacePage),
		"POST /ui/namespaces/{name}/suspend": form(v.suspendNamespace, v.namespacePage),
		"POST /ui/namespaces/{name}/resume":  form(v.resumeNamespace, v.namespacePage),
		"GET /ui/tokens":                     v.tokens,
		"POST /ui/tokens":                    form(v.createToken, v.tokens),
		"POST /ui/tokens/{id}/revoke":        form(v.revokeToken, v.tokens),
		"GET /ui/usage":                      v.usage,
		"GET /ui/usage.csv":                  v.usageCSV,
		"GET /ui/audit":                      v.audit,

		"GET /ui/backups":                v.backups,
		"POST /ui/backups/run":           form(v.runBackup, v.backups),
		"GET /ui/denylist":               v.denylist,
		"POST /ui/denylist":              form(v.findTakedown, v.denylist),
		"GET /ui/denylist/{cid}":         v.takedown,
		"POST /ui/denylist/{cid}":        form(v.deny, v.takedown),
		"POST /ui/denylist/{cid}/remove": form(v.removeDenyRule, v.takedown),
		"POST /ui/denylist/{cid}/unpin":  form(v.removeClaims, v.takedown),

		"GET /ui/follows": v.follows,

		"GET /ui/names":                 v.ownedNames,
		"POST /ui/names":                form(v.createOwnedName, v.ownedNames),
		"GET /ui/names/{name}":          v.ownedName,
		"POST /ui/names/{name}/publish": form(v.publishOwnedName, v.ownedName),
		"POST /ui/names/{name}/remove":  form(v.removeOwnedName, v.ownedName),
		"GET /ui/adopt-key":             v.adoptKeyPage,
		"POST /ui/adopt-key":            form(v.adoptKey, v.adoptKeyPage),
		"GET /ui/pinsets":               v.pinsets,
		"POST /ui/pinsets/rekey":        form(v.rekeyPinset, v.pinsets),

		"GET /ui/webhooks":              v.webhooks,
		"POST /ui/webhooks":             form(v.createWebhook, v.webhooks),
		"GET /ui/webhooks/{id}":         v.webhook,
		"POST /ui/webhooks/{id}/test":   form(v.testWebhook, v.webhook),
		"POST /ui/webhooks/{id}/retry":  form(v.retryWebhook, v.webhook),
		"POST /ui/webhooks/{id}/remove": form(v.removeWebhook, v.webhook),

		"/ui/": func(v *request) error {
			return api.Errorf(api.CodeNotFound, "there is no page at this address; choose one from the menu")
		},
	}
}

// public adds a route that needs no credentials. Its calls to the API fail.
func (d *dashboard) public(pattern string, serve handler) {
	d.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		reportRoute(w, pattern)
		d.newRequest(w, r).run(serve)
	})
}

// protected adds a route whose requests are served only if Sessions admits them.
func (d *dashboard) protected(pattern string, serve handler) {
	admitted := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := d.newRequest(w, r)
		v.r = r.WithContext(withBrowser(r.Context(), browserRequest{r.RemoteAddr, &v.warnings}))
		v.admitted, v.caller = true, caller.Of(r.Context())
		v.run(serve)
	})
	d.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		reportRoute(w, pattern)
		d.Sessions.Admit(w, r, admitted, func(w http.ResponseWriter, err *api.Error) { d.newRequest(w, r).fail(err) })
	})
}

// reportRoute names the route in metrics and the access log.
func reportRoute(w http.ResponseWriter, pattern string) {
	route.Report(w, strings.TrimSuffix(pattern[strings.Index(pattern, "/"):], "{$}"))
}

func (d *dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	if err := d.checkOrigin(r); err != nil {
		d.newRequest(w, r).fail(err)
		return
	}
	d.mux.ServeHTTP(w, r)
}
