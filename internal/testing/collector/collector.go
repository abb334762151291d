package collector

import (
	"compress/gzip"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a received span. IDs are hexadecimal.
type Span struct {
	Trace, ID, Parent string
	Name              string
	Start, End        time.Time
	Failed            bool
	Attributes        map[string]string // of the span and its resource
	Links             []string          // IDs of the linked traces
}

// Collector stores the spans that are posted to /v1/traces.
type Collector struct {
	URL string // on the loopback interface, without a path

	mu      sync.Mutex
	spans   []Span
	headers []http.Header
	payload []byte
}

// Start runs a collector until the test ends.
func Start(t testing.TB) *Collector {
	c := &Collector{}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/traces", func(w http.ResponseWriter, r *http.Request) {
		if err := c.receive(r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	c.URL = server.URL
	return c
}

func (c *Collector) receive(r *http.Request) error {
	unzipped, err := gzip.NewReader(r.Body)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(unzipped)
	if err != nil {
		return err
	}
	var data otlp.TracesData // has the wire format of ExportTraceServiceRequest
	if err := proto.Unmarshal(body, &data); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.headers, c.payload = append(c.headers, r.Header), append(c.payload, body...)
	for _, resource := range data.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, span := range scope.Spans {
				c.spans = append(c.spans, convert(span, resource.GetResource().GetAttributes()))
			}
		}
	}
	return nil
}

func convert(in *otlp.Span, resource []*common.KeyValue) Span {
	out := Span{Trace: hex.EncodeToString(in.TraceId), ID: hex.EncodeToString(in.SpanId), Parent: hex.EncodeToString(in.ParentSpanId),
		Name: in.Name, Start: time.Unix(0, int64(in.StartTimeUnixNano)), End: time.Unix(0, int64(in.EndTimeUnixNano)),
		Failed: in.GetStatus().GetCode() == otlp.Status_STATUS_CODE_ERROR, Attributes: map[string]string{}}
	for _, attribute := range slices.Concat(resource, in.Attributes) {
		out.Attributes[attribute.Key] = attribute.Value.GetStringValue()
		if number, ok := attribute.Value.GetValue().(*common.AnyValue_IntValue); ok {
			out.Attributes[attribute.Key] = strconv.FormatInt(number.IntValue, 10)
		}
	}
	for _, link := range in.Links {
		out.Links = append(out.Links, hex.EncodeToString(link.TraceId))
	}
	return out
}

// Spans returns the spans received so far.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// Headers returns the HTTP header of each export.
func (c *Collector) Headers() []http.Header {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.headers)
}

// Payload returns the uncompressed bodies of all exports, to search for text that must not be in them.
func (c *Collector) Payload() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.payload)
}
