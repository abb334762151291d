package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestLateScrubAlert(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = time.Hour
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		for _, req := range []api.ScrubRequest{{}, {Pause: true}, {Start: true}} {
			_, err := r.tracker.Scrub(req)
			time.Sleep(2 * time.Hour)
			if message := r.condition(api.AlertScrubLate); err != nil || (message != "") != req.Pause {
				t.Errorf("after %+v: %q, %v", req, message, err)
			}
		}
	})
}
