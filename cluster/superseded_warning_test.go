package cluster

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	syncs "github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

func TestWarningsNameOnlyWhatTheUserHasUsed(t *testing.T) {
	const service, sync = "Pinning Service API", "cluster-ctl sync --list"
	version := api.PinRequest{Claim: syncs.SyncVersionKey("site"), Options: factors(3, 3)}
	version.Options.Name, version.Options.Metadata = "site", map[string]string{syncs.SyncNameKey: "site"}
	request := api.PinRequest{Claim: requestKey, Options: factors(3, 3)}
	request.Options.Name = "site"
	add, fewer := api.PinRequest{Keep: true}, api.PinRequest{Options: factors(1, 1)}
	for name, test := range map[string]struct {
		first, second api.PinRequest
		want          string
	}{
		"add after sync":             {version, add, ""},
		"add under the same name":    {version, api.PinRequest{Keep: true, Options: api.PinOptions{Name: "site"}}, ""},
		"fewer copies after sync":    {version, fewer, sync},
		"add after request":          {request, add, ""},
		"fewer copies after request": {request, fewer, service},
	} {
		inBothNamespaces(t, name, func(t *testing.T, w *tenantWorld, ns string) {
			test.first.Cid, test.second.Cid = testCid(1), testCid(1)
			w.write(ns, test.first)
			got := w.write(ns, test.second).Warning
			if strings.Contains(got, service) != (test.want == service) || strings.Contains(got, sync) != (test.want == sync) || test.want == "" && got != "" {
				t.Errorf("the warning is %q, want one about %q", got, test.want)
			}
		})
	}
}
