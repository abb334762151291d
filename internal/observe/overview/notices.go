package overview

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// notices returns the alerts whose cause may be intended, which leave the cluster healthy.
func (s *snapshot) notices() (out []api.HealthProblem) {
	for _, alert := range s.Alerts {
		if catalog.Of(alert.Name).Notice && !s.superseded(alert) {
			notice := s.alertProblem(alert)
			notice.Status = api.HealthHealthy
			out = append(out, notice)
		}
	}
	return out
}
