package takedown

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// The roots of sites that siteContent cannot read.
var emptySite, pinnedSite, unpinnedSite, absentSite, fileSite = cidOf(2), cidOf(4), cidOf(5), cidOf(6), cidOf(7)

// siteContent has a file at every path, except below those roots. Some peers are down.
type siteContent struct{ Content }

func (siteContent) Trace(_ context.Context, path api.Path) ([]api.Cid, error) {
	text, below, _ := strings.Cut(strings.TrimPrefix(string(path), "/ipfs/"), "/")
	root, err := api.ParseCid(text)
	if below == "" {
		return []api.Cid{root}, err
	}
	return []api.Cid{cidOf(3)}, map[api.Cid]error{emptySite: content.ErrNoEntry, pinnedSite: api.ErrUnavailable,
		unpinnedSite: api.ErrUnavailable, absentSite: api.ErrNotFound, fileSite: api.ErrInvalid}[root]
}

// sitePins has only pinnedSite.
type sitePins struct{ Pinset }

func (sitePins) ClaimsOn(cid.Cid) ([]api.Claim, error) { return nil, nil }

func (sitePins) ClaimsOf(_ string, c cid.Cid) ([]api.Claim, error) {
	if c != pinnedSite.Cid {
		return nil, nil
	}
	return []api.Claim{{Options: api.PinOptions{Mode: api.ModeRecursive}}}, nil
}

func resolveSite(ctx context.Context, name string) (api.Path, string, error) {
	host := strings.TrimSuffix(strings.TrimPrefix(name, "/ipns/"), ".example")
	switch host {
	case "gateway":
		return "", "", api.ErrNotFound
	case "failing":
		return "", "", api.ErrUnavailable
	case "silent":
		<-ctx.Done()
		return "", "", ctx.Err()
	case "dangling":
		return "/ipns/gateway.example", "", nil
	}
	roots := map[string]api.Cid{"redirects": emptySite, "pinned": pinnedSite, "unpinned": unpinnedSite, "absent": absentSite, "file": fileSite}
	return api.Path("/ipfs/" + cmp.Or(roots[host], cidOf(1)).String()), "", nil
}

func TestSiteCannotPassOffAPageAsOtherContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		victim, page := cidOf(0), cidOf(3)
		s := New(Deps{Pinset: sitePins{}, Content: siteContent{}, Resolve: resolveSite, Gateways: func() []string { return []string{"Ours.example"} }})
		for prefix, want := range map[string]struct {
			cid   api.Cid // undefined if the address is refused
			warns bool
		}{
			"site.example": {cid: page}, "site.example/a": {cid: page},
			"redirects.example": {}, "pinned.example": {}, "file.example": {},
			"gateway.example": {cid: victim}, "ours.example": {cid: victim},
			"silent.example": {victim, true}, "failing.example": {victim, true}, "dangling.example": {victim, true},
			"unpinned.example": {victim, true}, "absent.example": {victim, true},
		} {
			got, err := s.target(t.Context(), "https://"+prefix+"/ipfs/"+victim.String())
			if got.Cid != want.cid || (err == nil) != want.cid.Defined() || (got.Warning != "") != want.warns {
				t.Errorf("%s: got %+v, %v; want %+v", prefix, got, err, want)
			}
		}
	})
}

// namedContent has only the files "a", and "b" with several endings.
type namedContent struct{ Content }

func (namedContent) Trace(_ context.Context, path api.Path) ([]api.Cid, error) {
	id, found := map[string]api.Cid{cidOf(0).String(): cidOf(0), "a": cidOf(1), "b": cidOf(2), "b.": cidOf(3),
		"b ": cidOf(4), "b\u00a0": cidOf(5), "b\t": cidOf(6)}[path.Base()]
	if !found {
		return nil, api.Errorf(api.CodeNotFound, "%w", content.ErrNoEntry)
	}
	return []api.Cid{id}, nil
}

func TestFinalPunctuationCountsIfTheFileExists(t *testing.T) {
	s := New(Deps{Pinset: sitePins{}, Content: namedContent{}, Resolve: resolveSite, Gateways: func() []string { return nil }})
	for _, root := range []string{"https://gateway.example/ipfs/" + cidOf(0).String(), "ipfs://" + cidOf(0).String(), "https://site.example"} {
		for below, want := range map[string]api.Cid{"/a).": cidOf(1), "/b.": cidOf(3), "/c.": {}, "/...": {}, "/a…": {}} {
			if got, err := s.target(t.Context(), root+below); got.Cid != want || (err == nil) != want.Defined() {
				t.Errorf("%s: %s, %v", root+below, got.Cid, err)
			}
		}
	}
}

func TestMissingFileIsNotReadAsItsDirectory(t *testing.T) {
	s := New(Deps{Pinset: sitePins{}, Content: namedContent{}, Resolve: resolveSite, Gateways: func() []string { return nil }})
	for _, below := range []string{"/!", "/#draft", "/a/#draft", "/a/?"} {
		if got, err := s.target(t.Context(), "/ipfs/"+cidOf(0).String()+below); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("%s: %s, %v", below, got.Path, err)
		}
	}
}

func TestFinalSpaceCountsIfTheFileExists(t *testing.T) {
	s := New(Deps{Pinset: sitePins{}, Content: namedContent{}, Resolve: resolveSite, Gateways: func() []string { return nil }})
	for _, root := range []string{cidOf(0).String(), " /ipfs/" + cidOf(0).String(), "ipfs://" + cidOf(0).String(), "site.example"} {
		for below, want := range map[string]api.Cid{"/b ": cidOf(4), "/b\u00a0": cidOf(5), "/b\t": cidOf(6), "/b \r\n": cidOf(4), "/b\r\n": cidOf(2), "/a ": cidOf(1)} {
			for _, text := range []string{root + below, reported.Spellings(root + below)[0]} { // the second is what cluster-ctl sends
				if got, err := s.target(t.Context(), text); got.Cid != want || err != nil {
					t.Errorf("%q: %q, %v", text, got.Path, err)
				}
			}
		}
	}
}
