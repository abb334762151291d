//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOtherCidVersionIsNamed(t *testing.T) {
	t.Parallel()
	p := newCluster(t, 1, nil).peers[0]
	pinned, err := p.addBytes(t.Context(), []byte("two forms"), api.NewAddParams())
	if err != nil {
		t.Fatal(err)
	}
	v0, v1 := pinned.String(), cid.NewCidV1(cid.DagProtobuf, pinned.Hash()).String()
	p.mustCtl(time.Minute, "namespace", "create", "other")
	for command, want := range map[string]bool{"status": true, "status --omit-remote": true, "pin ls": true, "pin rm": true,
		"pin explain": true, "status --namespace other": false, "pin ls --namespace other": false} {
		if _, problems, _ := p.ctl(time.Minute, append(strings.Fields(command), v1)...); strings.Contains(problems, v0) != want {
			t.Errorf("%s should name %s: %t\n%s", command, v0, want, problems)
		}
	}
	for _, path := range []string{"pins", "allocations", "ui/pins"} {
		response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/%s/%s", p.ports.rest, path, v1))
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if response.Body.Close(); err != nil || !strings.Contains(response.Header.Get("X-Cluster-Warning")+string(body), v0) {
			t.Errorf("/%s does not name %s: %v\n%s", path, v0, err, body)
		}
	}
}
