package ipfsproxy

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// clientKey holds the request headers that Kubo's origin checks depend on.
type clientKey struct {
	origin, referer, agent string
}

// admission is the result of Kubo's origin checks for one client: status 200, or its refusal.
type admission struct {
	status      int
	header      http.Header // sent with every response
	extraHeader http.Header // the node's configured headers; sent only if the request parses
	body        []byte      // sent if the client is refused
}

// Limits of the cache of origin check results: the number of entries, and the bytes per key.
const (
	maxAdmissions    = 1024
	maxClientKeySize = 1024
)

func (v clientKey) size() int {
	return len(v.origin) + len(v.referer) + len(v.agent)
}

// admit applies the node's origin checks to a request that the cluster handles.
// If they pass, it sets the CORS headers and returns the node's configured headers, which the
// caller adds once the request has parsed. Otherwise it relays the node's refusal.
func (p *proxy) admit(w http.ResponseWriter, r *http.Request) (extraHeader http.Header, ok bool) {
	v := p.admissionFor(r)
	copyHeader(w.Header(), v.header)
	if v.status == http.StatusOK {
		return v.extraHeader, true
	}
	w.WriteHeader(v.status)
	_, _ = w.Write(v.body) // the client may have disconnected
	return nil, false
}

// stripSameOrigin removes the browser headers from a same-origin request, so that Kubo treats it
// like a request from a program. The HTTP server has already validated the Host header.
func stripSameOrigin(r *http.Request) *http.Request {
	marked := false
	for _, page := range []string{r.Header.Get("Origin"), r.Referer()} {
		if page == "" {
			continue
		}
		at, err := url.Parse(page)
		if err != nil || at.Host == "" || !strings.EqualFold(at.Host, r.Host) {
			return r
		}
		marked = true
	}
	if !marked {
		return r
	}
	r = r.Clone(r.Context())
	for _, name := range []string{"Origin", "Referer", "User-Agent"} {
		r.Header.Del(name)
	}
	return r
}

func copyHeader(to, from http.Header) {
	for name, values := range from {
		to[name] = slices.Clone(values)
	}
}

// admissionFor runs Kubo's origin checks by sending the node a version request with the client's
// headers. It caches the result, because the node's configuration does not change while it runs.
func (p *proxy) admissionFor(r *http.Request) admission {
	key := clientKey{origin: r.Header.Get("Origin"), referer: r.Referer(), agent: browserKind(r.UserAgent())}
	p.mu.Lock()
	known, ok := p.admissions[key]
	p.mu.Unlock()
	if ok {
		return known
	}
	probe, err := http.NewRequestWithContext(r.Context(), http.MethodPost, kuborpc.Root+"/version", nil)
	if err != nil {
		return admission{status: http.StatusBadRequest, body: []byte("bad request\n")}
	}
	for _, name := range []string{"Origin", "Referer", "User-Agent"} {
		if values, ok := r.Header[name]; ok {
			probe.Header[name] = values
		}
	}
	probe.Host, probe.RemoteAddr = r.Host, r.RemoteAddr
	rec := record(p.deps.Node, probe, maxNodeResponse)
	v := admission{status: rec.status, header: rec.header, body: bytes.Clone(rec.body.Bytes())}
	if v.status == http.StatusOK {
		v.header, v.extraHeader = make(http.Header), rec.header
		for _, name := range []string{"Vary", "Access-Control-Allow-Origin", "Access-Control-Allow-Credentials"} {
			if values, ok := rec.header[name]; ok {
				v.header[name] = values
			}
			v.extraHeader.Del(name)
		}
		for _, name := range []string{"Content-Type", "Content-Length", "Trailer", "Connection", "X-Chunked-Output", "X-Stream-Output", "Date",
			"Access-Control-Allow-Headers", "Access-Control-Expose-Headers"} {
			v.extraHeader.Del(name) // specific to the version response
		}
	}
	// Any other status may be a transient failure, so it is not cached.
	if cacheable := v.status == http.StatusOK || v.status == http.StatusForbidden; cacheable && key.size() <= maxClientKeySize {
		p.mu.Lock()
		if len(p.admissions) >= maxAdmissions {
			clear(p.admissions)
		}
		p.admissions[key] = v
		p.mu.Unlock()
	}
	return v
}

// browserKind reduces a User-Agent to the part that Kubo checks.
func browserKind(agent string) string {
	switch {
	case strings.Contains(agent, "Electron"):
		return "Electron"
	case strings.HasPrefix(agent, "Mozilla"):
		return "Mozilla"
	}
	return ""
}
