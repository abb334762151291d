package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// Options say which peer to run.
type Options struct {
	// Dir is the peer's folder. Where there is none, or it holds no peer, one is
	// made at the first run.
	Dir string
	// Join is the token (Peer.CreateToken, or `cluster-service token create`) by
	// which a new peer joins a cluster. Without one it begins a cluster of its
	// own. A folder that has a cluster keeps it, whatever Join says.
	Join string
	// Settings are those that differ from the defaults, by the names and in the
	// words that `cluster-service config show` prints, such as
	// "restapi.listen": "/ip4/127.0.0.1/tcp/9094". They go before those of
	// service.json in the folder. The environment is not asked.
	Settings map[string]string
	// Logger gets the peer's log; nil: nothing is logged.
	Logger *slog.Logger
}

// Peer is one peer of a cluster. Its methods may be called from any goroutine.
type Peer struct {
	opts   Options
	config config.Config
	client *client.Client
	calls  *calls // of the client
	begun  atomic.Bool

	ready chan struct{}  // closed when daemon is set and answers
	ended chan struct{}  // closed when err is set
	inner *daemon.Runner // valid once ready is closed
	err   error          // of Run; valid once ended is closed
}

// New checks the options. It starts nothing and writes nothing; Run does.
func New(opts Options) (*Peer, error) {
	if opts.Dir == "" {
		return nil, api.Errorf(api.CodeInvalid, "a peer needs a folder: set Options.Dir")
	}
	settings, err := datadir.LoadSettings(opts.Dir, func(string) (string, bool) { return "", false }, opts.Settings)
	if err != nil {
		return nil, err
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	p := &Peer{opts: opts, config: settings.Config, calls: newCalls(), ready: make(chan struct{}), ended: make(chan struct{})}
	p.client, err = p.calls.client()
	return p, err
}

// Run runs the peer until ctx ends and everything it started is gone. The error
// is nil after a stop that ctx asked for. A Peer runs once.
func (p *Peer) Run(ctx context.Context) error {
	if p.begun.Swap(true) {
		return errors.New("this peer has run already; make another one with New")
	}
	p.err = p.run(ctx)
	p.calls.end()
	close(p.ended)
	return p.err
}

func (p *Peer) run(ctx context.Context) error {
	own, err := p.enter(ctx)
	if err != nil {
		return err
	}
	p.inner, err = daemon.NewRunner(daemon.Options{Folder: own, Config: p.config, Logger: p.opts.Logger,
		Version: api.Version{Version: version.Version, Commit: version.Commit()}})
	if err != nil {
		return err
	}
	// The peer outlives ctx until the last call of this program has come back.
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- p.inner.Run(life) }()
	select {
	case <-p.inner.Ready():
		close(p.ready)
	case err := <-ended:
		return err
	case <-ctx.Done():
		stop()
		return <-ended
	}
	calls, cut := context.WithCancel(ctx)
	defer cut()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		p.calls.answer(calls, p.inner.REST())
	}()
	select {
	case <-answered: // ctx has ended
		stop()
		return <-ended
	case err := <-ended:
		cut()
		<-answered
		return err
	}
}

// enter returns the peer of the folder, and makes one if there is none.
func (p *Peer) enter(ctx context.Context) (datadir.Folder, error) {
	own, err := datadir.Load(p.opts.Dir)
	if api.CodeOf(err) != api.CodeNotFound {
		return own, err
	}
	if p.opts.Join == "" {
		return datadir.Found(p.opts.Dir)
	}
	token, err := join.ParseToken(p.opts.Join)
	if err != nil {
		return datadir.Folder{}, err
	}
	if err := datadir.MayJoin(p.opts.Dir); err != nil {
		return datadir.Folder{}, err
	}
	identity, err := datadir.EnsureIdentity(p.opts.Dir)
	if err != nil {
		return datadir.Folder{}, err
	}
	if err := join.ByToken(ctx, p.opts.Dir, token, identity, p.config, api.Version{Version: version.Version}); err != nil {
		return datadir.Folder{}, err
	}
	return datadir.Load(p.opts.Dir)
}

// Ready waits until the peer answers requests. The error says why it never will:
// that of Run when Run has ended, or that of ctx.
func (p *Peer) Ready(ctx context.Context) error {
	select {
	case <-p.ready:
		return nil
	case <-p.ended:
		return errors.Join(errors.New("the peer has ended"), p.err)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Client asks this peer without a network and without credentials. What it is
// asked before the peer is ready waits for that; what is under way when the
// context of Run ends comes back with an error.
func (p *Peer) Client() *client.Client { return p.client }

// Handler is the REST API of this peer, for a server of the program's own. It
// asks for no credentials: who reaches it may do everything. Shut that server
// down before the peer. Until the peer is ready the handler answers 503.
func (p *Peer) Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-p.ready:
			p.inner.REST().ServeHTTP(w, r)
		default:
			w.Header().Set("Retry-After", "1")
			http.Error(w, "this peer is not ready", http.StatusServiceUnavailable)
		}
	})
}

// Addresses are the multiaddrs at which the peer listens, by the name of the
// setting that says so, such as "restapi.listen"; nil before it is ready.
func (p *Peer) Addresses() map[string][]string {
	select {
	case <-p.ready:
		return p.inner.Listening()
	default:
		return nil
	}
}

// CreateToken makes a join token, by which one new peer can join this one's
// cluster within ttl.
func (p *Peer) CreateToken(ctx context.Context, ttl time.Duration) (string, error) {
	if err := p.Ready(ctx); err != nil {
		return "", err
	}
	answer, err := p.inner.CreateToken(ctx, ttl)
	return answer.Token, err
}
