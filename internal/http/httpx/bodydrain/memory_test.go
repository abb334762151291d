package bodydrain

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

func TestDrainingTakesNoMemory(t *testing.T) {
	memory, rest := share.NewMemory(1000), strings.NewReader(strings.Repeat("x", 100_000))
	ctx, request := share.Begin(t.Context(), memory, share.NewSlots("slots", 1))
	defer request.End()
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", rest)
	r.Body = request.Body(ctx, r.Body)
	Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		request.ChargeBody(1, 0)
		_, _ = r.Body.Read(make([]byte, 500))
	})).ServeHTTP(httptest.NewRecorder(), r)
	if request.Refusal() != nil || memory.Used() != 0 || rest.Len() != 0 {
		t.Errorf("refusal %v, %d bytes held, %d unread", request.Refusal(), memory.Used(), rest.Len())
	}
}

// A client that stops sending at an error waits for the end of the response, and the drain waits for that client.
func TestEarlyErrorIsCompleteBeforeTheDrain(t *testing.T) {
	for size, want := range map[int]string{0: "0", 10: "20", 1 << 20: ""} {
		w, rest := httptest.NewRecorder(), strings.NewReader(strings.Repeat("x", shortBody+1))
		Handler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			for range 2 {
				_, _ = io.WriteString(w, strings.Repeat("e", size))
			}
		})).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", rest))
		if got := w.Result().Header.Get("Content-Length"); got != want || w.Code != http.StatusRequestEntityTooLarge || w.Body.Len() != 2*size || rest.Len() > 0 {
			t.Errorf("status %d, Content-Length %q for %d of %d bytes, %d unread", w.Code, got, w.Body.Len(), 2*size, rest.Len())
		}
	}
}
