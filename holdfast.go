package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/http/inprocess"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/version"
)

// Options configure a Peer.
type Options struct {
	// Dir is the peer's data directory. If it holds no peer, Run creates one.
	Dir string
	// Join is a token from Peer.CreateToken or `cluster-service token create`. A new peer uses it to
	// join that cluster; without a token, it bootstraps a new cluster. It is ignored if Dir already
	// belongs to a cluster. The new peer is private if the cluster is, unless ipfs.public is set.
	Join string
	// Settings override service.json in Dir, with the names and syntax that `cluster-service config
	// show` prints, such as "restapi.listen": "/ip4/127.0.0.1/tcp/9094". The environment is not read.
	Settings map[string]string
	// Logger receives the peer's log. If it is nil, nothing is logged.
	Logger *slog.Logger
}

func (o Options) loadSettings() (config.Effective, error) {
	return datadir.LoadSettings(o.Dir, func(string) (string, bool) { return "", false }, o.Settings)
}

// Peer is one peer of a cluster. It is safe for concurrent use.
type Peer struct {
	opts     Options
	settings config.Effective
	client   *client.Client
	listener *inprocess.Listener // accepts the in-process connections of client
	started  atomic.Bool

	ready chan struct{}  // closed once inner serves requests
	ended chan struct{}  // closed when err is set
	inner *daemon.Runner // valid once ready is closed
	err   error          // result of Run; valid once ended is closed
}

// New validates opts. It starts nothing and writes nothing; Run does.
func New(opts Options) (*Peer, error) {
	if opts.Dir == "" {
		return nil, api.Errorf(api.CodeInvalid, "a peer needs a data directory: set Options.Dir")
	}
	settings, err := opts.loadSettings()
	if err != nil {
		return nil, err
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	opts.Settings = maps.Clone(opts.Settings) // read again after a join
	p := &Peer{opts: opts, settings: settings, listener: inprocess.NewListener(), ready: make(chan struct{}), ended: make(chan struct{})}
	p.client, err = p.listener.Client()
	return p, err
}

// Run runs the peer until ctx is done and all its goroutines have stopped. It returns nil after a
// stop caused by ctx. Run may be called only once.
func (p *Peer) Run(ctx context.Context) error {
	if p.started.Swap(true) {
		return errors.New("this peer has already run; create another with New")
	}
	p.err = p.run(ctx)
	_ = p.listener.Close() // never fails
	close(p.ended)
	return p.err
}

func (p *Peer) run(ctx context.Context) error {
	own, err := p.loadOrCreate(ctx)
	if err != nil {
		return err
	}
	if err := datadir.GuardRollback(own.Dir, p.settings); err != nil {
		return err
	}
	p.inner, err = daemon.NewRunner(daemon.Options{Peer: own, Config: p.settings.Config, Logger: p.opts.Logger,
		Version: api.Version{Version: version.Version, Commit: version.Commit()}})
	if err != nil {
		return err
	}
	p.inner.RecordSources(p.settings)
	// Keep the peer running after ctx ends, until the last in-process request has returned.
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
	calls, cancelCalls := context.WithCancel(ctx)
	defer cancelCalls()
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		p.listener.Serve(calls, p.inner.REST())
	}()
	select {
	case <-answered: // ctx is done
		stop()
		return <-ended
	case err := <-ended:
		cancelCalls()
		<-answered
		return err
	}
}

// loadOrCreate loads the data directory, first creating a peer in it if there is none.
func (p *Peer) loadOrCreate(ctx context.Context) (datadir.Peer, error) {
	own, err := datadir.Load(p.opts.Dir)
	if api.CodeOf(err) != api.CodeNotFound {
		return own, err
	}
	if p.opts.Join == "" {
		if own, err = datadir.Bootstrap(p.opts.Dir); err == nil {
			p.settings, err = p.opts.loadSettings() // a new cluster has other defaults
		}
		return own, err
	}
	token, err := join.ParseToken(p.opts.Join)
	if err != nil {
		return datadir.Peer{}, err
	}
	if err := datadir.MayJoin(p.opts.Dir); err != nil {
		return datadir.Peer{}, err
	}
	identity, err := datadir.EnsureIdentity(p.opts.Dir)
	if err != nil {
		return datadir.Peer{}, err
	}
	if err := join.ByToken(ctx, p.opts.Dir, token, identity, p.settings.Config, api.Version{Version: version.Version}); err != nil {
		return datadir.Peer{}, err
	}
	if err := p.inherit(); err != nil {
		return datadir.Peer{}, err
	}
	return datadir.Load(p.opts.Dir)
}

// inherit applies the restrictions of the cluster that the peer has just joined.
func (p *Peer) inherit() error {
	settings, err := p.opts.loadSettings()
	if err != nil {
		return err
	}
	cluster, err := datadir.LoadInherited(p.opts.Dir)
	for _, text := range join.Notes(cluster, p.settings.Config, settings.Config) {
		p.opts.Logger.Warn(text)
	}
	p.settings = settings
	return err
}

// Ready waits until the peer serves requests. It fails if Run returns first or ctx is done.
func (p *Peer) Ready(ctx context.Context) error {
	select {
	case <-p.ready:
		return nil
	case <-p.ended:
		return errors.Join(errors.New("the peer has stopped"), p.err)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Client returns an in-process client that needs no credentials. Requests wait until the peer is
// ready, and fail if Run's context ends while they are in progress.
func (p *Peer) Client() *client.Client { return p.client }

// Handler returns the peer's REST API for use in the program's own server. It does not
// authenticate: any caller has full access, and API tokens are refused. Shut that server down before the peer. Until the peer
// is ready, the handler responds with 503.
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

// Addresses returns the listen multiaddrs by setting name, such as "restapi.listen", or nil before
// the peer is ready.
func (p *Peer) Addresses() map[string][]string {
	select {
	case <-p.ready:
		return p.inner.Listening()
	default:
		return nil
	}
}

// CreateToken creates a token with which one new peer can join the cluster within ttl.
func (p *Peer) CreateToken(ctx context.Context, ttl time.Duration) (string, error) {
	if err := p.Ready(ctx); err != nil {
		return "", err
	}
	answer, err := p.inner.CreateToken(ctx, ttl)
	return answer.Token, err
}
