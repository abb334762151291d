package holdfast_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// A public gateway serves another peer's content without credentials, while the APIs require them.
func TestGatewayOfTheCluster(t *testing.T) {
	dir := t.TempDir()
	first, _ := start(t, holdfast.Options{Dir: filepath.Join(dir, "first"), Settings: quiet("first")})
	token, err := first.CreateToken(t.Context(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	settings := quiet("second")
	settings["ipfs.gateway_listen"], settings["restapi.listen"], settings["http.users"] = "/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/tcp/0", "ann:secret"
	settings["ipfs.gateway_auth"] = "false"
	second, _ := start(t, holdfast.Options{Dir: filepath.Join(dir, "second"), Join: token, Settings: settings})

	file := filepath.Join(dir, "file")
	text := strings.Repeat("what the first peer holds\n", 40_000)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	holder, err := first.Client().ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var root api.Cid
	params := api.NewAddParams()
	params.ReplicationFactorMin, params.ReplicationFactorMax, params.UserAllocations = 1, 1, []peer.ID{holder.ID}
	if err := first.Client().AddPaths(t.Context(), client.Files{Paths: []string{file}}, params, func(out api.AddedOutput) error { root = out.Cid; return nil }); err != nil {
		t.Fatal(err)
	}
	port := func(listener string) string {
		at := second.Addresses()[listener]
		return at[0][strings.LastIndex(at[0], "/")+1:]
	}
	ask := func(listener, host, path string) (int, string) {
		r, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%s%s", port(listener), path), nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return response.StatusCode, string(body)
	}
	if code, body := ask("ipfs.gateway_listen", "gateway.example", "/ipfs/"+root.String()); code != http.StatusOK || body != text {
		t.Errorf("what the other peer holds: %d, %d bytes, %.200s", code, len(body), body)
	}
	if code, body := ask("ipfs.gateway_listen", "127.0.0.1", "/ipfs/bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"); code != http.StatusNotFound {
		t.Errorf("what nobody has: %d %s", code, body)
	}
	if code, _ := ask("restapi.listen", "127.0.0.1", "/pins"); code != http.StatusUnauthorized {
		t.Errorf("the REST API: %d", code)
	}
}
