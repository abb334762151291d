package overview

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func TestNoticesLeaveTheClusterHealthy(t *testing.T) {
	run(t, func(w *world) {
		w.alerts = []api.Alert{{Name: api.AlertSettingsDiffer, Peer: w.leader, Subject: "replication.min"}}
		w.ongoing = []api.Event{{Alert: api.AlertSettingsDiffer, Subject: "of a former leader"}}
	}, func(t *testing.T, _ *world, s *Service) {
		verdict, err := s.CheckHealth(caller.Self(t.Context()))
		if err != nil || !verdict.Healthy() || len(verdict.Notices) != 1 || verdict.Notices[0].Status != api.HealthHealthy {
			t.Errorf("%+v, %v", verdict, err)
		}
	})
}
