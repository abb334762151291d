package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"runtime/debug"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/spool"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// openListeners opens the HTTP listeners and the admin socket.
func (d *Daemon) openListeners(s *group) error {
	d.rest, d.proxy, d.pinsvc, d.gateway = &httpserver.Front{}, &httpserver.Front{}, &httpserver.Front{}, &httpserver.Front{}
	if d.opts.Seams.simulated() {
		return nil
	}
	c := d.opts.Config
	var err error
	if d.spools, err = spool.Open(filepath.Join(d.opts.Dir, "spool"), spool.Limits{}); err != nil {
		return err
	}
	if d.descriptors.Scarce {
		d.logger.Warn("the limit of open files is low: clients get few connections, and a large pinset may need more; set 65536 (LimitNOFILE of systemd, ulimit -n, --ulimit nofile of a container)")
	}
	for _, text := range append(c.Warnings(), datadir.UpgradeWarnings(d.opts.Dir, c)...) {
		d.logger.Warn(text)
	}
	d.alertSources = append(d.alertSources, d.settings.Conditions)
	if err := checkSwarmPorts(c); err != nil {
		return err
	}
	rules, err := Access(c, d.opts.Cluster.Secret)
	if err != nil {
		return err
	}
	shared := httpserver.Shared{Guard: httpserver.NewGuard(rules, d.logger.With("part", "http")), Outside: d.membership.Outside, Events: httpEvents(d.metrics), Logger: d.logger,
		Limits: httpserver.Limits{Connections: d.descriptors.PerAPI}, Timeouts: httpserver.Timeouts{Pause: c.UploadPause}}
	if c.TLSCert != "" {
		certificate, err := httpserver.LoadCertificate(c.TLSCert, c.TLSKey, d.logger.With("part", "http"))
		if err != nil {
			return err
		}
		shared.Certificate = certificate
		d.alertSources = append(d.alertSources, certificate.Conditions)
	}
	d.settings.Attach(shared.Guard, shared.Certificate)
	if err := d.openAPIs(s, shared); err != nil {
		return errors.Join(err, s.stop())
	}
	s.start("admin socket", func(ctx context.Context) error { return admin.Serve(ctx, d.opts.Dir, owned{d}) })
	return nil
}

// openAPIs opens the listeners. Until the peer is ready they tell how it is.
func (d *Daemon) openAPIs(s *group, shared httpserver.Shared) error {
	c := d.opts.Config
	public := restapi.NewPublicHealth(d)
	health := func(r *http.Request) bool { return r.URL.Path == "/health" }
	restricted := c.GatewayDefault == config.GatewayRestricted
	open := []struct {
		into *(*httpserver.Front)
		api  httpserver.API
	}{
		// Bulk writes hold nothing for a client that thinks.
		{&d.rest, httpserver.API{Name: "restapi", Listen: c.RESTListen, Libp2p: httpserver.Libp2p{Listen: c.RESTLibp2p, Key: d.opts.Identity.Key, Secret: c.RESTSecret.Key()}, Tokens: true, Pages: c.RESTOrigins, Deny: httpserver.DenyREST, Open: func(r *http.Request) bool { return restapi.IsHealth(r.URL.Path) },
			Health: restapi.NewHealth(d), Public: public, Tells: func(r *http.Request) bool { return r.URL.Path == "/health/alerts" || r.URL.Path == "/metrics" },
			Patient: func(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Path == "/pins" }}},
		{&d.proxy, httpserver.API{Name: "ipfsproxy", Listen: c.ProxyListen, Pages: c.ProxyOrigins, Deny: httpserver.DenyKubo, Open: health, Public: public, ChecksPages: true}},
		{&d.pinsvc, httpserver.API{Name: "pinsvc", Listen: c.PinsvcListen, Tokens: true, Pages: c.PinsvcOrigins, Deny: httpserver.DenyPinning, Open: health, Public: public}},
		{&d.gateway, httpserver.API{Name: "ipfs.gateway", Listen: c.IPFSGatewayListen, Deny: httpserver.DenyREST, Everybody: !c.GatewayAuth && !restricted, ChecksPages: !restricted, PerClient: c.GatewayPerClient, AtOnce: gatewayConcurrency(debug.SetMemoryLimit(-1))}},
	}
	for _, o := range open {
		o.api.Hint = "; is another peer running? Choose another with " + config.Variable(o.api.Name+".listen")
		if len(o.api.Libp2p.Listen) > 0 {
			o.api.Hint += " or " + config.Variable(o.api.Name+".libp2p_listen")
		}
		shared := shared
		if !c.ServesTLS(o.api.Name) {
			shared.Certificate = nil
		}
		f, err := httpserver.Open(o.api, shared)
		if err != nil {
			return err
		}
		*o.into = f
		if len(o.api.Listen)+len(o.api.Libp2p.Listen) > 0 {
			d.metrics.HTTPListens(o.api.Name)
			s.start(o.api.Name, f.Run)
			d.alertSources = append(d.alertSources, f.Conditions)
		}
	}
	return nil
}

// gatewayConcurrency returns how many gateway requests fit into a memory limit. Each reads up to
// ten blocks ahead.
func gatewayConcurrency(limit int64) int { return int(max(16, min(2<<30, limit/4)/(4<<20))) }

// Access returns the access rules of the HTTP APIs. Tokens are signed with the cluster secret, so
// every peer accepts them.
func Access(c config.Config, secret []byte) (httpserver.Access, error) {
	a := httpserver.Access{Users: c.Users, Hosts: c.AllowedHosts, TokenKey: secret}
	if c.ClientCA != "" {
		var err error
		if a.Clients, err = httpserver.LoadAuthorities(c.ClientCA); err != nil {
			return a, fmt.Errorf("http.client_ca: %w", err)
		}
	}
	return a, nil
}
