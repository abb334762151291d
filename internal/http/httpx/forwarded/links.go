package forwarded

import (
	"bytes"
	"cmp"
	"net/http"
	"strings"
)

// BaseURL returns the URL at which the client of r reaches the root of this listener, without a trailing
// slash. Give it only to that client: unless proxies are configured, the client can choose it.
func BaseURL(r *http.Request) string {
	scheme := "http"
	if r.TLS != nil || first(r, headerProto) == "https" {
		scheme = "https"
	}
	return scheme + "://" + cmp.Or(first(r, headerHost), r.Host) + Prefix(r)
}

// Vary names in a response those headers of r that choose the site and its links. A client may have set
// them, so a cache must not give the response to others.
func Vary(response http.Header, r *http.Request) {
	for _, name := range []string{headerHost, headerProto} {
		if len(r.Header[name]) > 0 {
			response.Add("Vary", name)
		}
	}
}

// Root returns what must replace the leading slash of a path, for a link in the response to r. Behind a
// proxy it is relative, so it is right for any path prefix.
func Root(r *http.Request) string {
	if !hasProxyHeaders(r) {
		return "/"
	}
	return cmp.Or(strings.Repeat("../", max(0, strings.Count(r.URL.EscapedPath(), "/")-1)), "./")
}

// CookiePath returns the Path of a cookie for dir, which must be the directory of r's path. Behind a
// proxy it is empty, so the browser takes that directory with any prefix.
func CookiePath(r *http.Request, dir string) string {
	if hasProxyHeaders(r) {
		return ""
	}
	return dir
}

// RewriteLinks applies Root to those values of the named attributes that start with "/" and then below.
// page must come from html/template, which escapes the quotes in text.
func RewriteLinks(r *http.Request, page []byte, below string, attributes ...string) []byte {
	if root := Root(r); root != "/" {
		for _, name := range attributes {
			page = bytes.ReplaceAll(page, []byte(" "+name+`="/`+below), []byte(" "+name+`="`+root+below))
		}
	}
	return page
}

// RewriteRedirects returns a writer that keeps redirects to a path of this listener below the proxy's prefix.
func RewriteRedirects(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if prefix := Prefix(r); prefix != "" {
		return redirectWriter{w, prefix + "/"}
	}
	return redirectWriter{w, Root(r)}
}

type redirectWriter struct {
	http.ResponseWriter
	root string
}

func (w redirectWriter) WriteHeader(status int) {
	if rest, local := strings.CutPrefix(w.Header().Get("Location"), "/"); status/100 == 3 && local && !strings.HasPrefix(rest, "/") {
		w.Header().Set("Location", w.root+rest)
	}
	w.ResponseWriter.WriteHeader(status)
}

// FlushError sends buffered data to the client.
func (w redirectWriter) FlushError() error {
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher.
func (w redirectWriter) Flush() { _ = w.FlushError() }

// Unwrap supports http.ResponseController.
func (w redirectWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
