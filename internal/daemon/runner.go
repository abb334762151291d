package daemon

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/divergence"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// Runner runs a peer, and restarts it in-process when its pinset is found to differ from the
// cluster's and must be replaced.
type Runner struct {
	opts    Options
	current atomic.Pointer[Daemon]
	served  atomic.Pointer[Daemon] // the last one that became ready
	ready   chan struct{}
}

// NewRunner validates opts and returns a Runner for that peer; Run starts it.
func NewRunner(opts Options) (*Runner, error) {
	d, err := New(opts)
	if err != nil {
		return nil, err
	}
	r := &Runner{opts: opts, ready: make(chan struct{})}
	r.current.Store(d)
	return r, nil
}

// Run runs the peer until ctx is done or it fails. After divergence.ErrDiverged it starts the peer
// again, which replaces its pinset.
func (r *Runner) Run(ctx context.Context) error {
	for {
		d := r.current.Load()
		err := r.runOnce(ctx, d)
		if !errors.Is(err, divergence.ErrDiverged) || ctx.Err() != nil {
			return err
		}
		d.logger.Warn("restarting to replace the pinset")
		opts := r.opts
		opts.Config, opts.sources = d.settings.InUse()
		if opts.Peer, err = datadir.Load(opts.Dir); err != nil {
			return err
		}
		if d, err = New(opts); err != nil {
			return err
		}
		r.current.Store(d)
	}
}

func (r *Runner) runOnce(ctx context.Context, d *Daemon) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ended := make(chan struct{})
	defer close(ended)
	wg.Go(func() {
		select {
		case <-d.Ready():
			if r.served.Swap(d) == nil {
				close(r.ready)
			}
		case <-ended:
		}
	})
	return d.Run(ctx)
}

// Ready is closed when the peer first serves requests.
func (r *Runner) Ready() <-chan struct{} { return r.ready }

// Readiness reports whether the peer can accept writes. It may be called at any time.
func (r *Runner) Readiness(ctx context.Context) api.Readiness { return r.current.Load().Readiness(ctx) }

// Reload calls load and applies those of its settings that can change without a restart.
func (r *Runner) Reload(load func() (config.Config, error)) { r.current.Load().Reload(load) }

// RecordSources records whether each setting in use came from a default, the file, a variable or a flag.
func (r *Runner) RecordSources(loaded config.Effective) { r.current.Load().RecordSources(loaded) }

// CreateToken creates a token, valid for ttl, with which one new peer can join the cluster.
func (r *Runner) CreateToken(ctx context.Context, ttl time.Duration) (join.IssuedToken, error) {
	return r.current.Load().CreateToken(ctx, ttl)
}

// Listening returns the peer's listen addresses by setting name. It is valid once Ready is closed.
func (r *Runner) Listening() map[string][]string { return r.served.Load().Listening() }

// REST returns the REST API without authentication. It answers 503 while the peer starts or restarts.
func (r *Runner) REST() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if d := r.current.Load(); d == r.served.Load() && !d.rescue.Pending() {
			d.REST().ServeHTTP(w, req)
			return
		}
		httpserver.DenyREST(w, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting"))
	})
}
