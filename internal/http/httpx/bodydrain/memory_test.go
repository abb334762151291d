package bodydrain

import (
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
