package daemon

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/dashboard"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
)

// gatewayFacts returns what the dashboard shows of the gateway, or nil if this peer knows of none.
func (d *Daemon) gatewayFacts() *dashboard.Gateway {
	c := d.settings.Combined().Config
	if len(c.IPFSGatewayListen) == 0 && len(c.GatewayURLs) == 0 {
		return nil
	}
	return &dashboard.Gateway{URLs: c.GatewayURLs, Routing: c.GatewayRouting, Trustless: c.GatewayTrustless}
}

// dashboard returns the web interface of the REST listener, or nil if it is turned off.
func (d *Daemon) dashboard() *httpserver.Pages {
	if !d.opts.Config.Dashboard {
		return nil
	}
	return &httpserver.Pages{Path: dashboard.Path, LoggedOut: relayHandler{d}.logOutOthers,
		New: func(rest http.Handler, sessions *httpserver.Sessions) http.Handler {
			return dashboard.New(dashboard.Config{API: rest, Sessions: sessions, PeerName: d.opts.Config.PeerName,
				Version: d.opts.Version.Version, Gateway: d.gatewayFacts, Wall: d.now, Logger: d.loggerFor("dashboard")})
		}}
}
