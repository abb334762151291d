package main

import (
	"bytes"
	"context"
	"mime/multipart"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// copyingAdder reports a number of copies for everything that it adds.
type copyingAdder struct {
	*fakeCluster
	copies int
}

func (c copyingAdder) Add(ctx context.Context, body *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
	return c.fakeCluster.Add(ctx, body, params, func(out api.AddedOutput) error {
		out.Copies = c.copies
		return emit(out)
	})
}

func TestAddStatesItsCopies(t *testing.T) {
	root := sumOf([]byte("content")).String()
	for _, c := range []struct {
		copies         int
		args           []string
		stdout, stderr string
	}{
		{2, []string{"add"}, "added " + root, "2 complete copies\n"},
		{1, []string{"add"}, "added " + root, "1 complete copy\n"},
		{0, []string{"add"}, "added " + root, ""}, // a peer of an earlier release
		{2, []string{"add", "-Q"}, root + "\n", ""},
		{2, []string{"--enc", "json", "add"}, `"copies"`, ""},
	} {
		fake := newFakeCluster()
		server := httptest.NewServer(restapi.New(fake, copyingAdder{fake, c.copies}, restapi.Config{}))
		var out, errOut bytes.Buffer
		p := &program{in: strings.NewReader("content"), Screen: show.Screen{Out: &out, Err: &errOut}}
		code := p.run(t.Context(), slices.Concat([]string{"cluster-ctl", "--host", server.URL}, c.args, []string{"-"}))
		server.Close()
		if code != exitOK || !strings.Contains(out.String(), c.stdout) || strings.Contains(out.String(), "complete") || errOut.String() != c.stderr {
			t.Errorf("%v with %d copies: exit code %d, output %q, errors %q", c.args, c.copies, code, &out, &errOut)
		}
	}
}
