package overview

import (
	"github.com/holdfast-ipfs/holdfast/api"
)

// tenantProblems returns the failures that only tenants can fix, which leave the cluster healthy.
func (s *snapshot) tenantProblems(found probes) (out []api.HealthProblem) {
	for _, alert := range s.Alerts {
		if alert.Tenant {
			out = append(out, s.alertProblem(alert))
		}
	}
	if failed := s.Replicas.TenantFailed; failed > 0 {
		out = append(out, api.HealthProblem{Name: api.ProblemPinErrors,
			Summary: count(failed, "replica", "replicas") + " of tenants could not be pinned",
			Message: "the cluster never had this content: it exceeds a quota or a size limit, cannot be found, or cannot be decoded",
			Remedy:  listFailed + ". Their owners must provide the content or unpin it, or get a larger quota."})
	}
	if found.failingWebhooks > 0 {
		out = append(out, api.HealthProblem{Name: api.ProblemWebhooks,
			Summary: count(found.failingWebhooks, "webhook of a tenant is", "webhooks of tenants are") + " failing",
			Message: "the endpoint did not accept the last message",
			Remedy:  "See the errors in 'cluster-ctl webhook ls --all-namespaces'. Their owners must repair or remove the endpoints."})
	}
	for i := range out {
		out[i].Status = api.HealthHealthy
	}
	return out
}

// failingWebhooks counts the tenants' webhooks that are failing or disabled.
func (s *Service) failingWebhooks() (n uint64, _ error) {
	for webhook, err := range s.deps.Pinset.Webhooks(api.AllNamespaces) {
		if err != nil {
			return 0, err
		}
		if webhook.Namespace != api.DefaultNamespace && webhook.Status.State != api.WebhookActive {
			n++
		}
	}
	return n, nil
}
