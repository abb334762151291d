package dist

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

var errInterrupted = errors.New("interrupted")

func TestInterruptedPublish(t *testing.T) {
	old, added := toolRelease(t, "v1.0.0", "one"), toolRelease(t, "v1.1.0", "two")
	for allowed, finished := 0, false; !finished; allowed++ {
		s, requests := newStore(), 0
		s.publish(t, old)
		_, _ = s.site(func() error {
			if requests++; requests > allowed {
				return errInterrupted
			}
			return nil
		}).Publish(t.Context(), added, testOptions)
		finished = requests <= allowed
		s.checkPublishedSite(t)
		if s.publish(t, added); s.text(t, "tool/versions") != "v1.0.0\nv1.1.0\n" || s.keptRoots() != 1 {
			t.Errorf("interrupted after %d requests and repeated: the versions are %q, the pins %v", allowed, s.text(t, "tool/versions"), s.pins)
		}
	}
}

// checkPublishedSite checks that the name points to a complete site that stays pinned, and that no
// target of the name lacked a version that an earlier one had.
func (s *store) checkPublishedSite(t *testing.T) {
	t.Helper()
	if pin, ok := s.pins[must(s.Stat(t.Context(), fakeName)).Cid]; !ok || expires(pin) {
		t.Errorf("the name points to a root that will not be kept: %+v", pin)
	}
	if err := VerifyPublished(t.Context(), s, fakeName, testKey(1).public(), func(Verified) error { return nil }); err != nil {
		t.Error(err)
	}
	earlier := map[string]api.Cid{}
	for _, target := range s.targets {
		c := must(readJSON[catalog](t.Context(), s, string(target)+"/"+catalogFile))
		for version, id := range earlier {
			if e, _ := c.find("tool", version); e.Cid != id {
				t.Errorf("%s has lost or changed %s", target, version)
			}
		}
		for _, e := range c.Entries {
			earlier[e.Version] = e.Cid
		}
	}
}

// Four publishers, two of them of the same version, run with random delays. Some are interrupted.
func TestConcurrentPublishers(t *testing.T) {
	versions := []string{"v1.0.0", "v1.0.0", "v1.1.0", "v1.2.0"}
	var publications []Publication
	for i, version := range versions {
		publications = append(publications, toolRelease(t, version, fmt.Sprint(i)))
	}
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, errs := newStore(), make([]error, len(versions))
				var running sync.WaitGroup
				for i, p := range publications {
					site := s.site(randomDelays(rand.New(rand.NewPCG(seed, uint64(i))), seed%2 == 1))
					running.Go(func() { _, errs[i] = site.Publish(t.Context(), p, testOptions) })
				}
				running.Wait()
				s.checkOutcomes(t, versions, errs)
				if seed%2 == 0 && (errs[0] == nil) == (errs[1] == nil) {
					t.Errorf("exactly one publisher of a version must succeed: %v", errs)
				}
				s.publish(t, toolRelease(t, "v2.0.0", ""))
				s.checkOutcomes(t, versions, errs)
				if s.checkPublishedSite(t); s.keptRoots() != 1 {
					t.Errorf("%d roots are kept", s.keptRoots())
				}
			})
		})
	}
}

func randomDelays(random *rand.Rand, mayStop bool) func() error {
	stopped := false
	return func() error {
		time.Sleep(time.Duration(random.ExpFloat64() * random.ExpFloat64() * float64(time.Second)))
		if stopped = stopped || mayStop && random.IntN(15) == 0; stopped {
			return errInterrupted
		}
		return nil
	}
}

// checkOutcomes checks that the site has the archive of each publisher that reported success.
func (s *store) checkOutcomes(t *testing.T, versions []string, errs []error) {
	t.Helper()
	for i, version := range versions {
		switch err := errs[i]; {
		case err == nil:
			if s.text(t, "tool/"+version+"/tool_"+version+"_linux-amd64.tar.gz") != tarOf("tool/tool", fmt.Sprint(i)) {
				t.Errorf("the release of publisher %d was overwritten", i)
			}
		case !errors.Is(err, errInterrupted) && (i > 1 || !strings.Contains(err.Error(), "--replace")):
			t.Errorf("publisher %d: %v", i, err)
		}
	}
}
