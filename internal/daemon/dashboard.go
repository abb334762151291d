package daemon

import (
	"net/http"

	"github.com/holdfast-ipfs/holdfast/internal/http/dashboard"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
)

// dashboard returns the web interface of the REST listener, or nil if it is turned off.
func (d *Daemon) dashboard() *httpserver.Pages {
	if !d.opts.Config.Dashboard {
		return nil
	}
	return &httpserver.Pages{Path: dashboard.Path, LoggedOut: relayHandler{d}.logOutOthers,
		New: func(rest http.Handler, sessions *httpserver.Sessions) http.Handler {
			return dashboard.New(dashboard.Config{API: rest, Sessions: sessions, PeerName: d.opts.Config.PeerName,
				Version: d.opts.Version.Version, Wall: d.now, Logger: d.loggerFor("dashboard")})
		}}
}
