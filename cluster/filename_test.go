package cluster

import (
	"maps"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

func TestFilenameChangesNoOtherOption(t *testing.T) {
	file := func(name string) api.PinOptions {
		return api.PinOptions{Metadata: map[string]string{filename.Key: name}}
	}
	none, lease, tagged := api.PinOptions{}, api.PinOptions{Name: "lease"}, api.PinOptions{Metadata: map[string]string{"k": "v"}}
	for _, namespace := range []string{defaultNS, "a"} {
		tenants(t, 2, nil, func(t *testing.T, w *tenantWorld) {
			for i, test := range []struct {
				first, second, want api.PinOptions
				add                 bool
			}{
				{file("a"), file("b"), file("a"), true},
				{file("a"), none, file("a"), false},
				{none, file("b"), none, true},
				{lease, file("b"), lease, true},
				{tagged, file("b"), tagged, true},
				{file("a"), lease, lease, true},
				{file("a"), tagged, tagged, true},
			} {
				w.pin(namespace, i, test.first)
				got := w.write(namespace, api.PinRequest{Cid: testCid(i), Options: test.second, Keep: test.add}).Pin
				if got.Name != test.want.Name || !maps.Equal(got.Metadata, test.want.Metadata) {
					t.Errorf("case %d in %s: name %q, metadata %q", i, namespace, got.Name, got.Metadata)
				}
			}
			if got := w.pin(namespace, 20, api.PinOptions{PinUpdate: testCid(0)}).Pin; len(got.Metadata) > 0 {
				t.Errorf("an update in %s gives other content the metadata %q", namespace, got.Metadata)
			}
			if got := w.write(namespace, api.PinRequest{Cid: testCid(0), Claim: "request", Keep: true}); got.Warning != "" {
				t.Errorf("a second request in %s: %s", namespace, got.Warning)
			}
		})
	}
}
