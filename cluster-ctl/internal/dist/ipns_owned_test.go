package dist

import (
	"cmp"
	"context"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

const fakeOwnedName = "/ipns/k51owned"

// fakeOwned holds at most one owned name.
type fakeOwned struct {
	name    api.OwnedName
	refusal error // of a creation
}

func (f *fakeOwned) OwnedName(_ context.Context, label string) (api.OwnedName, error) {
	if label != f.name.Label && label != f.name.Name {
		return api.OwnedName{}, api.ErrNotFound
	}
	return f.name, nil
}

func (f *fakeOwned) CreateOwnedName(_ context.Context, label string) (api.OwnedName, error) {
	if f.refusal == nil {
		f.name = api.OwnedName{Label: label, Name: fakeOwnedName}
	}
	return f.name, f.refusal
}

func (f *fakeOwned) PublishOwnedName(_ context.Context, r api.NamePublish) (api.OwnedName, error) {
	if r.Label != f.name.Name || r.Previous != cmp.Or(f.name.Path, api.NoPath) {
		return f.name, api.ErrConflict
	}
	f.name.Path = r.Path
	return f.name, nil
}

func TestNameOfACustomersNewSite(t *testing.T) {
	for code, want := range map[api.Code]api.Path{"": fakeOwnedName, api.CodeUnsupported: "", api.CodeForbidden: "", api.CodeNoLeader: ""} {
		site, owned := newStore().site(nil), &fakeOwned{}
		site.Cluster = withoutNodeScope{site.Cluster}
		if site.Names = owned; code != "" {
			owned.refusal = api.Errorf(code, "refused")
		}
		if got, err := site.Publish(t.Context(), toolRelease(t, "v1.0.0", ""), testOptions); got.Name != want || (err != nil) != (want == "") {
			t.Errorf("with the refusal %q: %+v, %v", code, got, err)
		}
	}
}

func TestClusterOwnsTheNameOfAnAdministratorsNewSite(t *testing.T) {
	site := newStore().site(nil)
	site.Names = &fakeOwned{}
	if got, err := site.Publish(t.Context(), toolRelease(t, "v1.0.0", ""), testOptions); err != nil || got.Name != fakeOwnedName {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestSiteKeepsTheNameOfItsNodeKey(t *testing.T) {
	s, owned := newStore(), &fakeOwned{refusal: api.Errorf(api.CodeForbidden, "the token lacks the scope name")}
	site := s.site(nil)
	site.Names = owned
	publish := func(version string, target *api.Path) {
		t.Helper()
		got, err := site.Publish(t.Context(), toolRelease(t, version, ""), testOptions)
		if err != nil || got.Name != fakeName || string(*target) != "/ipfs/"+got.Root.String() || s.keptRoots() != 1 {
			t.Fatalf("%s: %+v, %v; the name points to %s", version, got, err, *target)
		}
	}
	publish("v1.0.0", &s.name.Path)
	publish("v1.1.0", &s.name.Path)
	owned.name = api.OwnedName{Label: site.label(), Name: fakeOwnedName} // another key with the same label
	publish("v1.2.0", &s.name.Path)

	last := s.name.Path
	s.name, owned.name = api.Name{}, api.OwnedName{} // the peer with the key is down
	_, err := site.Publish(t.Context(), toolRelease(t, "v1.3.0", ""), testOptions)
	if wantError(t, err, "does not have that key"); s.name.Name != "" || owned.name.Name != "" {
		t.Errorf("the site got a second name: %+v, %+v", s.name, owned.name)
	}
	owned.name = api.OwnedName{Label: "moved", Name: fakeName, Path: last}
	publish("v1.3.0", &owned.name.Path)
}
