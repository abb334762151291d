package main

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func TestUnpinOfAPublishedUploadIsQuiet(t *testing.T) {
	target := api.PinOptions{Name: "name www", Metadata: map[string]string{"holdfast-name": "/ipns/key"}}
	earlier := target
	earlier.ExpireAt = fakeTime
	for _, test := range []struct {
		left  api.PinOptions
		flag  string
		warns bool
	}{
		{target, "--wait=false", false},
		{target, "--wait", true},
		{target, "--force", true},
		{earlier, "--wait=false", true},
		{api.PinOptions{Name: "name of a sync"}, "--wait=false", true},
	} {
		service := &fake.Service{OnUnpin: func(req api.UnpinRequest) (api.PinResult, error) {
			return api.PinResult{Pin: api.Pin{Cid: req.Cid, PinOptions: test.left}, Warning: "it stays pinned"}, nil
		}}
		server := httptest.NewServer(restapi.New(service, service, restapi.Config{}))
		var out, errOut strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &errOut}}
		code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "pin", "rm", "--no-status", test.flag, rawCid(t, "site").String()})
		if server.Close(); code != exitOK || (errOut.Len() > 0) != test.warns {
			t.Errorf("%+v: exit code %d: %q", test, code, &errOut)
		}
	}
}
