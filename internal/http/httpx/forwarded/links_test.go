package forwarded

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// Chromium orders the headers of a form as nginx does.
func TestLinksIgnoreHeaderOrder(t *testing.T) {
	var order HeaderOrder
	order.Observe([]byte("POST /ui/login HTTP/1.1\r\nHost: peer:9094\r\nConnection: keep-alive\r\nContent-Length: 9\r\nUser-Agent: Mozilla/5.0\r\n\r\n"))
	r := order.Mark(httptest.NewRequest(http.MethodPost, "/ui/login", nil))
	if root, path := Root(r), CookiePath(r, "/ui/"); root != "/" || path != "/ui/" {
		t.Errorf("links start with %q, and cookies have the path %q", root, path)
	}
}
