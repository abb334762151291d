package daemon

import (
	"context"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing/span"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// openTracing starts the tracer if a collector is configured. Otherwise d.tracer stays nil, and the
// functions of this file wrap nothing.
func (d *Daemon) openTracing(g *worker.Group) error {
	c := d.opts.Config
	url, headers, err := c.TracingExport()
	if err != nil || url == "" {
		return err
	}
	d.tracer = tracing.New(tracing.Config{
		URL:         url,
		Headers:     headers,
		SampleRatio: c.TracingSampleRatio,
		Self:        d.ID(),
		PeerName:    c.PeerName,
		Version:     d.opts.Version.Version,
		ClusterID:   d.opts.Cluster.ID,
	}, tracing.Deps{
		Others: func() []peer.ID { up, _ := d.blockSources().Up(); return up },
		Send: func(ctx context.Context, to peer.ID, pins []rpc.TracedPin) error {
			return d.remote.ExpectPins(ctx, to, pins)
		},
		Logger: d.loggerFor("tracing"),
	})
	g.Go(worker.Essential("tracing", d.tracer.Run))
	return nil
}

// setTraced sets the handler of the API named listener, with tracing and a count of its traffic.
func (d *Daemon) setTraced(server *httpserver.Server, listener string, handler http.Handler) {
	handler = d.afterClockCheck(server, handler)
	if d.tracer != nil {
		handler = d.tracer.Handler(listener, handler)
	}
	server.SetHandler(d.httpTraffic.Count(d.countDownloads(server, handler)))
}

func (d *Daemon) tracedTransport(t rpc.Transport) rpc.Transport {
	if d.tracer == nil {
		return t
	}
	return tracing.Transport{Transport: t}
}

func (d *Daemon) rpcTracing() rpc.Tracing {
	if d.tracer == nil {
		return nil
	}
	return d.tracer
}

func (d *Daemon) tracedLog() cluster.Log {
	if d.tracer == nil {
		return d.log
	}
	return tracedLog{d.log}
}

// tracedFetches returns deps with a node whose fetches are traced.
func (d *Daemon) tracedFetches(deps pintracker.Deps) pintracker.Deps {
	if d.tracer == nil {
		return deps
	}
	deps.Node = tracedNode{deps.Node, d.tracer}
	if deps.Updater != nil {
		deps.Updater = tracedUpdater{deps.Updater, d.tracer}
	}
	return deps
}

// tracedLog is a Raft log that records a span for each proposal of a traced request.
type tracedLog struct{ *consensus.Log }

func (l tracedLog) Propose(ctx context.Context, command []byte) (uint64, any, error) {
	ctx, commit := span.Start(ctx, "commit")
	index, result, err := l.Log.Propose(ctx, command)
	commit.End(err)
	return index, result, err
}

func (l tracedLog) ProposeAll(ctx context.Context, commands [][]byte) ([]any, error) {
	ctx, commit := span.Start(ctx, "commit")
	results, err := l.Log.ProposeAll(ctx, commands)
	commit.End(err)
	return results, err
}

type tracedNode struct {
	pintracker.Node
	tracer *tracing.Tracer
}

func (n tracedNode) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress tracing.Progress,
	more func(context.Context) error) error {
	return n.tracer.Fetch(pin, progress, func(progress tracing.Progress) error {
		return n.Node.Fetch(ctx, pin, holders, progress, more)
	})
}

type tracedUpdater struct {
	updater pintracker.Updater
	tracer  *tracing.Tracer
}

func (u tracedUpdater) FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo, progress tracing.Progress,
	more func(context.Context) error) error {
	return u.tracer.Fetch(pin, progress, func(progress tracing.Progress) error {
		return u.updater.FetchUpdate(ctx, pin, was, holders, progress, more)
	})
}
