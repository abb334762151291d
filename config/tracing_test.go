package config

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

func TestTracingSettingsAreValidated(t *testing.T) {
	for _, test := range []struct{ key, value, problem string }{
		{"tracing.endpoint", "collector:4318", "such as http://"},
		{"tracing.endpoint", "grpc://collector:4317", "OTLP over HTTP"},
		{"tracing.endpoint", "http://", "such as http://"},
		{"tracing.endpoint", "https://me:hunter2@collector", "tracing.headers"},
		{"tracing.endpoint", "https://collector/?key=hunter2", "tracing.headers"},
		{"tracing.sample_ratio", "5", "from 0 to 1"},
		{"tracing.sample_ratio", "-0.1", "from 0 to 1"},
		{"tracing.sample_ratio", "NaN", "from 0 to 1"},
		{"tracing.sample_ratio", "5%", "a number"},
		{"tracing.headers", "hunter2", "entry 1 is not NAME=VALUE"},
		{"tracing.headers", "a=b,Authorization: Basic hunter2==", "entry 2 is not NAME=VALUE"},
		{"tracing.headers", "a=hunter2%0d%0aHost: other", "entry 1"},
		{"tracing.headers", "a=hunter2%", "%25"},
		{"tracing.headers", "Key=hunter2,key=b", "repeats"},
	} {
		_, err := loadFlags(map[string]string{test.key: test.value})
		if text := fmt.Sprint(err); !strings.Contains(text, test.problem) || !strings.Contains(text, test.key) || strings.Contains(text, "hunter2") {
			t.Errorf("%s=%s: %v, want %q", test.key, test.value, err, test.problem)
		}
	}
}

func TestTracingExport(t *testing.T) {
	for _, test := range []struct {
		endpoint, url string
	}{
		{"", ""},
		{"http://127.0.0.1:4318", "http://127.0.0.1:4318/v1/traces"},
		{"http://collector.example:4318/", "http://collector.example:4318/v1/traces"},
		{"https://collector.example/otlp/v1/traces", "https://collector.example/otlp/v1/traces"},
	} {
		e, err := loadFlags(map[string]string{"tracing.endpoint": test.endpoint, "force_http": "true",
			"tracing.headers": "Authorization=Basic%20hunter2+==, X-Org=a\r\nX-Zone=b"})
		if err != nil {
			t.Fatal(err)
		}
		url, headers, err := e.TracingExport()
		if want := map[string]string{"authorization": "Basic hunter2+==", "x-org": "a", "x-zone": "b"}; err != nil || url != test.url || !maps.Equal(headers, want) {
			t.Errorf("%q: %q, %v, %v", test.endpoint, url, headers, err)
		}
		if strings.Contains(fmt.Sprint(e.Lines(), e.Warnings()), "hunter2") {
			t.Errorf("%q: the headers are shown", test.endpoint)
		}
	}
}

func TestOTELVariablesDoNotEnableTracing(t *testing.T) {
	e, err := Load("", func(name string) (string, bool) { return "http://127.0.0.1:1", strings.HasPrefix(name, "OTEL_") }, nil)
	if err != nil || e.TracingEndpoint != "" {
		t.Errorf("endpoint %q, %v", e.TracingEndpoint, err)
	}
}

func FuzzParseHeaders(f *testing.F) {
	f.Add("Authorization=Bearer%20a,b=c\nd=e")
	f.Fuzz(func(t *testing.T, text string) {
		headers, _ := parseHeaders(text)
		for name, value := range headers {
			if name == "" || value == "" || strings.ContainsAny(name+value, "\r\n\x00") {
				t.Errorf("accepted %q: %q", name, value)
			}
		}
	})
}
