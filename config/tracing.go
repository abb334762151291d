package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// TracingExport returns the URL to which spans are posted, or "" if tracing is off, and the HTTP
// headers to send. The errors quote no values, which may be credentials.
func (c Config) TracingExport() (endpoint string, headers map[string]string, err error) {
	var p problems
	headers, err = parseHeaders(string(c.TracingHeaders))
	p.check("tracing.headers", err)
	if c.TracingEndpoint != "" {
		endpoint, err = collectorURL(c.TracingEndpoint)
		p.check("tracing.endpoint", err)
	}
	return endpoint, headers, errors.Join(p...)
}

// collectorURL checks the URL of an OTLP/HTTP collector, and adds the standard path if it has none.
func collectorURL(text string) (string, error) {
	at, err := url.Parse(strings.TrimSpace(text))
	switch {
	case err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Hostname() == "":
		return "", errors.New("expected the URL of a collector that accepts OTLP over HTTP, such as http://127.0.0.1:4318")
	case at.User != nil || at.RawQuery != "" || at.Fragment != "":
		return "", errors.New("the URL must have no user, password, query or fragment; put credentials in tracing.headers")
	case at.Path == "" || at.Path == "/":
		at.Path = "/v1/traces"
	}
	return at.String(), nil
}

// parseHeaders parses NAME=VALUE entries that commas or line breaks separate. Values are
// percent-decoded, as in OTEL_EXPORTER_OTLP_HEADERS.
func parseHeaders(text string) (map[string]string, error) {
	headers := map[string]string{}
	for i, entry := range strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == '\n' || r == '\r' }) {
		name, encoded, _ := strings.Cut(entry, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		value, err := url.PathUnescape(strings.TrimSpace(encoded))
		switch {
		case err != nil || value == "" || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value):
			return nil, fmt.Errorf("entry %d is not NAME=VALUE, such as Authorization=Bearer TOKEN; "+
				"in a value, write a comma as %%2C and a percent sign as %%25", i+1)
		case headers[name] != "":
			return nil, fmt.Errorf("entry %d repeats the name of an earlier header; remove one", i+1)
		}
		headers[name] = value
	}
	return headers, nil
}

func (c Config) validateTracing() (p problems) {
	if _, _, err := c.TracingExport(); err != nil {
		p = append(p, err)
	}
	p.addIf(!(c.TracingSampleRatio >= 0 && c.TracingSampleRatio <= 1), // also true for NaN
		"tracing.sample_ratio: %v; must be from 0 to 1, such as 0.05 for 5%% of the requests", c.TracingSampleRatio)
	return p
}
