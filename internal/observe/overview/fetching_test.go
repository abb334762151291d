package overview

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestHealthCheckOmitsFinishedFetches(t *testing.T) {
	for name, test := range map[string]struct {
		queue      *uint64
		activities int
	}{"finished": {new(uint64(0)), 0}, "running": {new(uint64(1)), 1}, "unknown": {nil, 1}} {
		run(t, func(w *world) {
			w.stats.Everywhere++ // newer than the reports
			w.queue = test.queue
		}, func(t *testing.T, _ *world, s *Service) {
			if got, err := s.CheckHealth(caller.Self(t.Context())); err != nil || len(got.Activities) != test.activities {
				t.Errorf("%s: %+v, %v", name, got.Activities, err)
			}
		})
	}
}
