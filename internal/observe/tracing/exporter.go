package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// warningInterval is the shortest time between two warnings about the collector.
const warningInterval = 10 * time.Minute

// exporter sends spans to the collector. It logs failures itself, at a limited rate, because the SDK
// would write each one to the process's standard error.
type exporter struct {
	otlp   sdktrace.SpanExporter
	client *http.Client
	logger *slog.Logger
	report func(error) // receives the outcome of each export

	// The SDK does not call ExportSpans concurrently.
	warned  time.Time // time of the last warning
	failing bool      // no export has succeeded since that warning
	dropped int       // spans in failed exports since the last log line
}

// newExporter sets every option that an OTEL_EXPORTER_OTLP_* variable could set, so that variables
// meant for another program neither redirect spans nor add that program's credentials.
func newExporter(ctx context.Context, cfg Config, logger *slog.Logger) (*exporter, error) {
	client := &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute,
			TLSHandshakeTimeout: exportTimeout},
		// A redirect would pass the headers, which are secret, to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	otlp, err := otlptracehttp.New(ctx,
		otlptracehttp.WithEndpointURL(cfg.URL),
		otlptracehttp.WithHeaders(cfg.Headers),
		otlptracehttp.WithHTTPClient(client),
		otlptracehttp.WithTLSClientConfig(nil),
		otlptracehttp.WithEncoding(otlptracehttp.EncodingProtobuf),
		otlptracehttp.WithCompression(otlptracehttp.GzipCompression),
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: true, InitialInterval: time.Second, MaxInterval: 2 * time.Second,
			MaxElapsedTime: exportTimeout / 2}))
	if err != nil {
		return nil, fmt.Errorf("create the trace exporter: %w", err)
	}
	return &exporter{otlp: otlp, client: client, logger: logger, report: func(err error) { worker.Report(ctx, err) }}, nil
}

// ExportSpans implements sdktrace.SpanExporter. It always returns nil.
func (e *exporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	err := e.otlp.ExportSpans(ctx, spans)
	e.report(err)
	if err != nil {
		e.dropped += len(spans)
	}
	switch {
	case err == nil && e.failing:
		e.logger.Info("the trace collector accepts spans again", "dropped", e.dropped)
		e.failing, e.dropped = false, 0
	case err != nil && time.Since(e.warned) >= warningInterval:
		e.logger.Warn("cannot export traces; requests are not affected. Check tracing.endpoint (OTLP over HTTP, usually port 4318), "+
			"tracing.headers and the collector", "dropped", e.dropped, "err", fmt.Sprintf("%.300s", err)) // err may quote a whole web page
		e.warned, e.failing, e.dropped = time.Now(), true, 0
	}
	return nil
}

// Shutdown implements sdktrace.SpanExporter. It aborts the running export and all later ones.
func (e *exporter) Shutdown(ctx context.Context) error {
	defer e.client.CloseIdleConnections()
	return e.otlp.Shutdown(ctx)
}
