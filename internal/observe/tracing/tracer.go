package tracing

import (
	"context"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/rpc"
)

// Config identifies the peer and its collector.
type Config struct {
	URL         string            // where spans are posted, including the path
	Headers     map[string]string // sent with every export
	SampleRatio float64           // fraction of requests traced unless the client decides

	Self              peer.ID
	PeerName, Version string
	ClusterID         string
}

// Deps holds the dependencies of a Tracer.
type Deps struct {
	// Others returns the other members that are not known to be down.
	Others func() []peer.ID
	// Send gives another peer the trace contexts of pins that it holds.
	Send   func(ctx context.Context, to peer.ID, pins []rpc.TracedPin) error
	Logger *slog.Logger
}

const (
	queueSpans    = 8192             // spans that may wait for export; further ones are dropped
	batchSpans    = 512              // spans per export
	batchDelay    = time.Second      // longest wait for a batch to fill
	flushTimeout  = time.Second      // how long shutdown waits for the collector
	exportTimeout = 10 * time.Second // limit of one export with its retries
)

// Tracer records the spans of one peer.
type Tracer struct {
	cfg       Config
	deps      Deps
	provider  *sdktrace.TracerProvider
	tracer    trace.Tracer
	requested *rate.Limiter // limits the traces that clients request
	fetches   *fetchTable
	committed chan committedPin // waiting to be sent to their holders
}

// New returns a Tracer. Spans that end before Run starts are dropped.
func New(cfg Config, deps Deps) *Tracer {
	// The sampling decision is made before a span is started; see Tracer.startRequest.
	provider := sdktrace.NewTracerProvider(sdktrace.WithSampler(sdktrace.AlwaysSample()),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "holdfast"),
			attribute.String("service.version", cfg.Version),
			attribute.String("service.instance.id", cfg.Self.String()),
			attribute.String("holdfast.peer.name", cfg.PeerName),
			attribute.String("holdfast.cluster.id", cfg.ClusterID))))
	return &Tracer{
		cfg:       cfg,
		deps:      deps,
		provider:  provider,
		tracer:    provider.Tracer("github.com/holdfast-ipfs/holdfast"),
		requested: rate.NewLimiter(maxRequestedTraces, maxRequestedTraces),
		fetches:   newFetchTable(),
		committed: make(chan committedPin, queuePins),
	}
}

// Run exports spans and sends trace contexts to holders until ctx is done. It then exports the
// remaining spans for at most flushTimeout.
func (t *Tracer) Run(ctx context.Context) error {
	stopping := context.WithoutCancel(ctx)
	exporter, err := newExporter(stopping, t.cfg, t.deps.Logger)
	if err != nil {
		return err
	}
	t.provider.RegisterSpanProcessor(sdktrace.NewBatchSpanProcessor(exporter, sdktrace.WithMaxQueueSize(queueSpans),
		sdktrace.WithMaxExportBatchSize(batchSpans), sdktrace.WithBatchTimeout(batchDelay), sdktrace.WithExportTimeout(exportTimeout)))
	t.deps.Logger.Info("exporting traces", "url", t.cfg.URL, "sample_ratio", t.cfg.SampleRatio)
	t.notifyHolders(ctx)
	// A deadline on Shutdown would leave its goroutines exporting. Stopping the exporter ends them.
	abort := time.AfterFunc(flushTimeout, func() { _ = exporter.Shutdown(stopping) })
	defer abort.Stop()
	return t.provider.Shutdown(stopping)
}
