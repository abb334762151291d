package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPinningAgainSaysWhatItResets(t *testing.T) {
	precious := factors(3, 3)
	precious.Name, precious.Metadata = "precious", map[string]string{"owner": "ann"}
	precious.ExpireAt = time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC)
	all := []string{`name="precious"`, `replication-min="3"`, `replication-max="3"`, `meta-owner="ann"`, `expire-at="2100-01-02T03:04:05Z"`, "--metadata"}
	pin := func(req api.PinRequest) func(*tenantWorld, string) string {
		req.Cid = testCid(1)
		return func(w *tenantWorld, ns string) string { return w.write(ns, req).Warning }
	}
	for name, test := range map[string]struct {
		claim string // of the first pin
		again func(*tenantWorld, string) string
		want  []string
	}{
		"pin": {again: pin(api.PinRequest{}), want: all},
		"bulk": {want: all, again: func(w *tenantWorld, ns string) string {
			return w.bulkLine(w.as(ns), api.BulkLine{Cid: testCid(1)}).Warning
		}},
		"update": {want: all[:4], again: func(w *tenantWorld, ns string) string {
			w.pin(ns, 2, api.PinOptions{})
			return w.pin(ns, 1, api.PinOptions{PinUpdate: testCid(2), ExpireAt: precious.ExpireAt}).Warning
		}},
		"add":             {again: pin(api.PinRequest{Keep: true}), want: []string{all[4], "--expire-in"}},
		"after a request": {claim: requestKey, again: pin(api.PinRequest{}), want: []string{all[0], all[3]}},
		"same options":    {again: pin(api.PinRequest{Options: precious})},
		"other values": {again: pin(api.PinRequest{Options: api.PinOptions{Name: "other", ReplicationFactorMin: 1, ReplicationFactorMax: 1,
			Metadata: map[string]string{"owner": "bob"}, ExpireAt: precious.ExpireAt.Add(time.Hour)}})},
		"other namespace": {again: func(w *tenantWorld, _ string) string { return w.pin("b", 1, api.PinOptions{}).Warning }},
	} {
		inBothNamespaces(t, name, func(t *testing.T, w *tenantWorld, ns string) {
			w.write(ns, api.PinRequest{Cid: testCid(1), Claim: test.claim, Options: precious})
			got := test.again(w, ns)
			for _, want := range test.want {
				if !strings.Contains(got, want) {
					t.Errorf("the warning lacks %s: %q", want, got)
				}
			}
			if test.want == nil && got != "" {
				t.Errorf("a needless warning: %s", got)
			}
		})
	}
}
