package daemon

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
)

// clockWait is how long a request waits for this peer to check its clock, which needs a leader.
const clockWait = 10 * time.Second

// now returns the cluster's agreed time, for components that are built before the cluster and run after it.
// Without a cluster it returns this machine's.
func (d *Daemon) now() time.Time {
	if d.cluster == nil {
		return time.Now()
	}
	return d.cluster.Now()
}

// afterClockCheck delays the requests that set an expiry until this peer has checked its clock. They would
// otherwise compute the time first and wait for a leader afterwards.
func (d *Daemon) afterClockCheck(server *httpserver.Server, next http.Handler) http.Handler {
	deny := httpserver.DenyREST
	if server == d.proxy {
		deny = httpserver.DenyKubo
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && d.cluster.CheckClock() != nil {
			if err := d.awaitClockFor(r); err != nil {
				deny(w, api.AsError(err))
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

func (d *Daemon) awaitClockFor(r *http.Request) error {
	query := r.URL.Query()
	absolute := query.Get("expire-at") != ""
	if !absolute && query.Get("expire-in") == "" && !strings.HasSuffix(r.URL.Path, "/upload-urls") && r.URL.Path != "/download-links" {
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), clockWait)
	defer cancel()
	before := d.now()
	err := d.cluster.AwaitClock(ctx)
	if err == nil && absolute && d.now().Sub(before).Abs() > 2*clockWait { // the dashboard counts from this peer's time
		return api.Errorf(api.CodeConflict, "this peer's time was corrected during the request, and nothing was changed; check the expiry and try again")
	}
	return err
}
