package dist

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSiteKeepsItsSigningKey(t *testing.T) {
	s, other := newStore(), toolRelease(t, "v1.1.0", "")
	s.publish(t, toolRelease(t, "v1.0.0", ""))
	other.Key = testKey(2)
	_, err := s.site(nil).Publish(t.Context(), other, testOptions)
	if wantError(t, err, "--new-key"); len(s.pins) != 1 {
		t.Errorf("the refusal left the pins %v", s.pins)
	}
	other.NewKey = true
	if result := s.publish(t, other); len(result.Warnings) != 1 {
		t.Errorf("with a new key: %+v", result)
	}
	later := toolRelease(t, "v1.0.1", "")
	later.Key = other.Key
	if result := s.publish(t, later); len(result.Warnings) != 0 {
		t.Errorf("with the new key again: %+v", result)
	}
}

func TestVerifyReportsTheRootOfAName(t *testing.T) {
	s := newStore()
	root := s.publish(t, toolRelease(t, "v1.0.0", "")).Root
	var got Verified
	must(0, VerifyPublished(t.Context(), s, fakeName+"/tool", testKey(1).public(), func(v Verified) error { got = v; return nil }))
	if got.Root != root {
		t.Errorf("verified %+v, want the root %s", got, root)
	}
	wantError(t, VerifyPublished(t.Context(), s, fakeName, testKey(2).public(), nil), root.String())
}

func TestListedPathsExist(t *testing.T) {
	s := newStore()
	for _, step := range []struct{ version, key, prefix string }{
		{"v1.0.0", testOptions.IPNSKey, fakeName}, {"v1.1.0", "", "/ipfs/"}, {"v1.2.0", testOptions.IPNSKey, fakeName},
	} {
		must(s.site(nil).Publish(t.Context(), toolRelease(t, step.version, ""), Options{IPNSKey: step.key, KeepOld: time.Hour}))
		for _, release := range must(s.site(nil).Releases(t.Context())) {
			if _, err := s.Stat(t.Context(), string(release.Path)); err != nil || !strings.HasPrefix(string(release.Path), step.prefix) {
				t.Errorf("after %s: listed %s, want a path below %s: %v", step.version, release.Path, step.prefix, err)
			}
		}
	}
}

// withoutNodeScope is the cluster as a namespace's token sees it.
type withoutNodeScope struct{ Cluster }

func (withoutNodeScope) Name(context.Context, string) (api.Name, error) {
	return api.Name{}, api.Errorf(api.CodeForbidden, "forbidden: this request needs the scope node, and token t has read; use a token with that scope")
}

func (c withoutNodeScope) PublishName(ctx context.Context, key string, _ api.NameUpdate) (api.Name, error) {
	return c.Name(ctx, key)
}

func TestTokenWithoutNodeScope(t *testing.T) {
	s, release := newStore(), toolRelease(t, "v1.0.0", "")
	site := s.site(nil)
	site.Cluster = withoutNodeScope{site.Cluster}
	_, err := site.Publish(t.Context(), release, testOptions)
	if wantError(t, err, "--no-ipns"); api.CodeOf(err) != api.CodeForbidden || strings.Contains(err.Error(), "use a token") {
		t.Errorf("the error is %v", err)
	}
	must(site.Publish(t.Context(), release, Options{KeepOld: time.Hour}))
	if result, err := site.Remove(t.Context(), "tool", "v1.0.0", testOptions); err != nil || !result.Changed || s.keptRoots() != 1 {
		t.Errorf("removing from a site without a name: %+v, %v", result, err)
	}
	s.publish(t, release)
	_, err = site.Remove(t.Context(), "tool", "v1.0.0", testOptions)
	wantError(t, err, "--no-ipns")
}
