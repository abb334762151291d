package daemon

import (
	"context"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func TestBlockStatForAllMembers(t *testing.T) {
	block := blocks.NewBlock([]byte("on another member"))
	for name, test := range map[string]struct {
		header, local bool
		members       error
		status        int
		says          string
	}{
		"without the header": {false, false, nil, http.StatusOK, "the node"},
		"on this peer":       {true, true, api.ErrNotFound, http.StatusOK, "the node"},
		"on another member":  {true, false, nil, http.StatusOK, block.Cid().String()},
		"on no member":       {true, false, api.ErrNotFound, http.StatusOK, "the node"},
		"a silent member":    {true, false, api.Errorf(api.CodeUnavailable, "route not found"), http.StatusInternalServerError, "does not answer"},
	} {
		node := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the node") })
		members := func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) { yield(block, test.members) }
		}
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v0/block/stat?offline=true&arg="+block.Cid().String(), nil)
		if test.header {
			r.Header.Set(kuborpc.MembersHeader, "true")
		}
		answerForMembers(node, func(*http.Request, cid.Cid) bool { return test.local }, func() contract.Reading { return members }).ServeHTTP(w, r)
		if body := w.Body.String(); w.Code != test.status || !strings.Contains(body, test.says) || strings.Contains(body, "not found") {
			t.Errorf("%s: %d %s", name, w.Code, body)
		}
	}
}
