package takedown

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
)

// siteContent has a file at every path, except below the directory cidOf(2), which is empty, cidOf(4), whose holders
// are down, and cidOf(5), which no peer has.
type siteContent struct{ Content }

func (siteContent) Trace(_ context.Context, path api.Path) ([]api.Cid, error) {
	root, below, _ := strings.Cut(strings.TrimPrefix(string(path), "/ipfs/"), "/")
	switch {
	case below == "":
		id, err := api.ParseCid(root)
		return []api.Cid{id}, err
	case root == cidOf(2).String():
		return nil, content.ErrNoEntry
	case root == cidOf(4).String():
		return nil, api.ErrUnavailable
	case root == cidOf(5).String():
		return nil, api.ErrNotFound
	}
	return []api.Cid{cidOf(3)}, nil
}

func TestSiteCannotPassOffAPageAsOtherContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		victim, page := cidOf(0), cidOf(3)
		s := New(Deps{Content: siteContent{}, Gateways: func() []string { return []string{"Ours.example"} },
			Resolve: func(ctx context.Context, name string) (api.Path, string, error) {
				switch strings.TrimPrefix(name, "/ipns/") {
				case "gateway.example":
					return "", "", api.ErrNotFound
				case "silent.example":
					<-ctx.Done()
					return "", "", ctx.Err()
				case "failing.example":
					return "", "", api.ErrUnavailable
				case "down.example":
					return api.Path("/ipfs/" + cidOf(4).String()), "", nil
				case "elsewhere.example":
					return api.Path("/ipfs/" + cidOf(5).String()), "", nil
				case "redirects.example":
					return api.Path("/ipfs/" + cidOf(2).String()), "", nil
				}
				return api.Path("/ipfs/" + cidOf(1).String()), "", nil
			}})
		for prefix, want := range map[string]api.Cid{"site.example": page, "site.example/a": page, "redirects.example": {},
			"down.example": {}, "elsewhere.example": victim, "failing.example": victim,
			"gateway.example": victim, "silent.example": victim, "ours.example": victim} {
			got, err := s.target(t.Context(), "https://"+prefix+"/ipfs/"+victim.String())
			if got.Cid != want || (err == nil) != want.Defined() {
				t.Errorf("%s: got %s, %v; want %s", prefix, got.Cid, err, want)
			}
			if unknown := prefix == "silent.example" || prefix == "failing.example"; (got.Warning != "") != unknown {
				t.Errorf("%s: the warning is %q", prefix, got.Warning)
			}
		}
	})
}
