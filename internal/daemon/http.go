package daemon

import (
	"context"
	"errors"
	"net/http"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/observing"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
	"github.com/holdfast-ipfs/holdfast/internal/content/names"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/reload"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/http/tenancy"
	"github.com/holdfast-ipfs/holdfast/internal/observe/eventfeed"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/restseam"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/ipfsproxy"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/pinsvc"
)

// openListeners opens the HTTP listeners and the admin socket.
func (d *Daemon) openListeners(g *worker.Group) error {
	d.rest, d.proxy, d.pinsvc, d.gateway = &httpserver.Server{}, &httpserver.Server{}, &httpserver.Server{}, &httpserver.Server{}
	if listen := d.opts.Seams.Listen; listen != nil {
		return d.serveHTTP(g, func(ctx context.Context) error { return admin.ServeOn(ctx, listen("admin"), d) })
	}
	if d.opts.Seams.simulated() {
		return nil
	}
	c := d.opts.Config
	var err error
	if d.spools, err = spool.Open(filepath.Join(d.opts.Dir, "spool"), spool.Limits{}); err != nil {
		return err
	}
	if d.fds.Scarce {
		d.logger.Warn("the open file limit is low: few client connections are allowed, and a large pinset may need more descriptors; " +
			"raise it to 65536 (LimitNOFILE in systemd, ulimit -n, or --ulimit nofile of a container)")
	}
	for _, text := range append(c.Warnings(), datadir.UpgradeWarnings(d.opts.Dir, c)...) {
		d.logger.Warn(text)
	}
	d.alertSources = append(d.alertSources, d.settings.Conditions)
	if err := checkSwarmTLS(c, d.opts.Dir); err != nil {
		return err
	}
	if err := checkSwarmPorts(c); err != nil {
		return err
	}
	return d.serveHTTP(g, func(ctx context.Context) error { return admin.Serve(ctx, d.opts.Dir, d) })
}

// serveHTTP sets up authentication and TLS, and starts the HTTP APIs and serveAdmin.
func (d *Daemon) serveHTTP(g *worker.Group, serveAdmin func(context.Context) error) error {
	c := d.opts.Config
	rules, err := reload.Access(c, d.opts.Cluster.Secret)
	if err != nil {
		return err
	}
	d.auth = auth.New(rules, d.loggerFor("http"))
	d.auth.SetOutdated(d.usersMayBeOutdated)
	shared := httpserver.Shared{
		Auth:        d.auth,
		Unavailable: d.membership.Outside,
		Events:      httpEvents(d.metrics),
		Logger:      d.logger,
		Limits:      httpserver.Limits{Connections: d.fds.PerAPI},
		Memory:      d.memory,
		Timeouts:    httpserver.Timeouts{Pause: c.UploadPause},
	}
	if c.AccessLog {
		shared.AccessLog = d.loggerFor("access")
	}
	if c.TLSCert != "" {
		certificate, err := httpserver.LoadCertificate(c.TLSCert, c.TLSKey, d.loggerFor("http"))
		if err != nil {
			return err
		}
		shared.Certificate = certificate
		d.alertSources = append(d.alertSources, certificate.Conditions)
	}
	d.settings.Attach(shared.Auth, shared.Certificate)
	if !d.opts.Seams.simulated() {
		d.settings.SetUsersMarker(datadir.ClusterUsers(d.opts.Dir))
	}
	if err := d.openAPIs(g, shared); err != nil {
		return errors.Join(err, g.Stop())
	}
	g.Start("admin socket", serveAdmin)
	return nil
}

// listener is an HTTP API and the field that receives its server.
type listener struct {
	into **httpserver.Server
	api  httpserver.API
}

func (d *Daemon) listeners() []listener {
	c := d.opts.Config
	public := restapi.NewPublicHealth(d)
	health := func(r *http.Request) bool { return r.URL.Path == "/health" }
	bulk := func(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Path == "/pins" }
	diagnostics := []string{"/health/alerts", "/metrics", "/workers", "/debug/bundle"}
	return []listener{{&d.rest, httpserver.API{
		Name:           "restapi",
		Listen:         c.RESTListen,
		Memory:         restMemory,
		Libp2p:         httpserver.Libp2p{Listen: c.RESTLibp2p, Key: d.opts.Identity.Key, Secret: c.RESTSecret.Key()},
		Tokens:         true,
		AllowedOrigins: c.RESTOrigins,
		Deny:           httpserver.DenyREST,
		Open:           func(r *http.Request) bool { return restapi.IsHealth(r.URL.Path) },
		Signed:         restapi.IsUploadURL,
		Links:          true,
		Pages:          d.dashboard(),
		Health:         restapi.NewHealth(d),
		Public:         public,
		AlwaysServe:    func(r *http.Request) bool { return slices.Contains(diagnostics, r.URL.Path) },
		Diagnostic:     isDiagnostic,
		Endless:        func(r *http.Request) bool { return r.URL.Path == "/events" || r.URL.Path == "/changes" || bulk(r) },
		ChangesAccess: func(r *http.Request) bool {
			return r.Method == http.MethodPost && (r.URL.Path == ops.ChangeSettings.Path || r.URL.Path == ops.RotateSecret.Path)
		},
		// An idle bulk write holds no resources, so it needs no body timeout.
		NoBodyTimeout: bulk,
	}}, {&d.proxy, httpserver.API{
		Name:            "ipfsproxy",
		Listen:          c.ProxyListen,
		Memory:          proxyMemory,
		AllowedOrigins:  c.ProxyOrigins,
		Deny:            httpserver.DenyKubo,
		Open:            health,
		Public:          public,
		SkipOriginCheck: true,
	}}, {&d.pinsvc, httpserver.API{
		Name:           "pinsvc",
		Listen:         c.PinsvcListen,
		Memory:         pinsvcMemory,
		Tokens:         true,
		AllowedOrigins: c.PinsvcOrigins,
		Deny:           httpserver.DenyPinning,
		Open:           health,
		Public:         public,
	}}, {&d.gateway, httpserver.API{
		Name:            "ipfs.gateway",
		Listen:          c.IPFSGatewayListen,
		Deny:            httpserver.DenyREST,
		Scope:           api.ScopeRead,
		Anonymous:       c.GatewayIsPublic(),
		ClosedGateway:   !c.GatewayIsPublic(),
		SkipOriginCheck: true,
		PerClient:       c.GatewayPerClient,
		MaxConcurrent:   gatewayConcurrency(debug.SetMemoryLimit(-1)),
	}}}
}

// diagnosticPath matches the routes and pages that describe the peers, and neither pins nor content.
var diagnosticPath = regexp.MustCompile(`^/(id|version|capabilities|peers|overview|workers|disks|repair|maintenance|metrics|` +
	`health(/.*)?|monitor/metrics(/.*)?|ui/(peers(/[^/]+)?)?)$`)

// isDiagnostic reports whether an operator needs r to find out why a peer has no leader.
func isDiagnostic(r *http.Request) bool {
	return r.Method == http.MethodGet && diagnosticPath.MatchString(r.URL.Path) && path.Clean(r.URL.Path) == strings.TrimSuffix(r.URL.Path, "/") ||
		r.URL.Path == "/debug/bundle"
}

// openAPIs opens the HTTP listeners. Until the peer is ready they serve only health checks.
func (d *Daemon) openAPIs(g *worker.Group, shared httpserver.Shared) error {
	for _, o := range d.listeners() {
		o.api.Hint = "; is another peer running? Choose another address with " + config.Variable(o.api.Name+".listen")
		if len(o.api.Libp2p.Listen) > 0 {
			o.api.Hint += " or " + config.Variable(o.api.Name+".libp2p_listen")
		}
		if listen := d.opts.Seams.Listen; listen != nil {
			o.api.Listener = listen(o.api.Name)
		}
		o.api.StoredOrigins = d.storedOrigins(o.api.Name)
		shared := shared
		if !d.opts.Config.ServesTLS(o.api.Name) {
			shared.Certificate = nil
		}
		f, err := httpserver.Open(o.api, shared)
		if err != nil {
			return err
		}
		*o.into = f
		if len(o.api.Listen)+len(o.api.Libp2p.Listen) > 0 || o.api.Listener != nil {
			d.metrics.HTTPListens(o.api.Name)
			g.Start(o.api.Name, f.Run)
			d.alertSources = append(d.alertSources, f.Conditions)
		}
	}
	return nil
}

// gatewayConcurrency returns how many concurrent gateway requests fit in a quarter of a memory
// limit in bytes, given that each reads ten blocks ahead.
func gatewayConcurrency(limit int64) int { return int(max(16, min(2<<30, limit/4)/(4<<20))) }

// The proxy replaces failed holders only if its service is an Allocator, which it finds out at run time.
var _ writeack.Allocator = (*tenancy.Service)(nil)

// openHandlers installs the handlers of the HTTP APIs. They reach pins through the tenancy service,
// which confines each caller to its namespace.
func (d *Daemon) openHandlers() {
	d.events = eventfeed.New(d.state)
	d.metrics.SetSource(d.snapshot)
	if d.auth != nil {
		d.auth.SetClock(d.cluster.CredentialTime)
		d.auth.SetDirectory(tokenDirectory{d.state, d.cluster, d.log})
	}
	service := tenancy.New(tenancy.Deps{Cluster: d.cluster, Pinset: d.state, OverQuota: d.metrics.OverQuota, Wall: d.now, Unused: isUnusedRecord, IsIndex: mirror.IsIndex, GCOutcomes: d.addGCOutcomes})
	adder, reader := measuredAdder{d.adder, d.metrics}, d.contentReader(service)
	rest := restapi.New(service, adder, restapi.Config{
		Publications: d.publisher(),
		Operations:   d.endpoints,
		PermitProof:  d.permitProof,
		Early:        restseam.Early{Status: d.earlyStatus.Begin, Path: reader.Prefetch},

		Tenancy:  service,
		Events:   tenancy.NewEvents(service, d.events),
		Webhooks: service.Webhooks(d.webhookSender),
		Follows:  service.Follows(d.follows),
		OrbitDB:  d.orbitDB(service),
		Uploads:  d.uploads,
		Overview: d.overview,
		Content:  reader,
		Names:    names.Combined{Node: names.New(d.node.RPC()), Owned: d.optionalNames()},
		Wall:     d.now,
		Auditor:  d.cluster,
		Refresh:  d.cluster.Refresh,
		Logger:   d.loggerFor("restapi"),
		Stopping: d.rest.Stopping(),
		Spools:   d.spools,
		Metrics:  d.metrics.Handler(),
		Observer: d.observer(),

		AlertHistory: d.alerts.Records,
		CheckClock:   d.cluster.CheckClock,
	})
	d.setTraced(d.proxy, "ipfsproxy", ipfsproxy.New(ipfsproxy.Deps{
		Service:      service,
		Adder:        adder,
		Namespace:    d.state.Namespace,
		Node:         d.proxiedNode(),
		Names:        d.optionalNames(),
		Unpinned:     d.unpinned,
		WebUI:        d.node.WebUI(),
		HoldOff:      d.protectPuts,
		Wall:         d.now,
		RegisterMFS:  d.files.Register,
		Replacements: d.updates,
		Spools:       d.spools,
		Logger:       d.loggerFor("proxy"),
	}, ipfsproxy.Config{Self: d.ID(), QuickPins: d.opts.Config.QuickPins}))
	d.setTraced(d.pinsvc, "pinsvc", pinsvc.New(service, pinsvc.Config{Logger: d.loggerFor("pinsvc"), Replacements: d.updates, Claims: service}))
	d.gateway.SetHandler(d.httpTraffic.Count(d.served.counter.Gateway(d.siteGateway())))
	d.setTraced(d.rest, "restapi", rest) // last, so that a script which waits for it finds the other APIs open
}

func (d *Daemon) observer() restapi.Observer {
	return observing.New(observing.Deps{Self: d.ID(), Cluster: d.cluster, Reports: d.monitor, Nodes: d, Bandwidth: d.traffic.ByProtocol, Wall: d.seams.Wall})
}

// protectPuts keeps the blocks that the node's RPC API stores until release is called. Only the embedded node
// can do so without delaying GC.
func (d *Daemon) protectPuts(ctx context.Context) (release func(), err error) {
	if embedded, ok := d.node.(*node.Node); ok {
		return embedded.Lease(ctx)
	}
	return d.node.HoldOff(ctx)
}
