package main

import (
	"context"
	"iter"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

const fakeWebhookID = "5d1e8a7c90b3f246"

// fakeWebhooks has a webhook whose endpoint is gone, and two with similar IDs.
type fakeWebhooks struct{}

func (fakeWebhooks) CreateWebhook(_ context.Context, webhook api.Webhook) (api.Webhook, error) {
	webhook.ID, webhook.Secret = fakeWebhookID, "whsec_c2VjcmV0"
	return webhook, nil
}

func (fakeWebhooks) Webhook(_ context.Context, id string) (api.Webhook, error) {
	return api.Webhook{ID: id, Namespace: "acme", Name: "=1+1 \x1b[2J", URL: "https://app.example/hooks", Types: api.WebhookEventTypes(),
		Status: api.WebhookStatus{State: api.WebhookDisabled, Delivered: 41, Retrying: 1, Abandoned: 2, Gaps: 3, LastGap: fakeTime}}, nil
}

func (f fakeWebhooks) Webhooks(ctx context.Context, _ string) iter.Seq2[api.Webhook, error] {
	first, _ := f.Webhook(ctx, fakeWebhookID)
	return show.Values(first, api.Webhook{ID: "aaaa000000000001", Name: "billing"}, api.Webhook{ID: "aaaa000000000002"})
}

func (fakeWebhooks) WebhookFailures(context.Context, string) iter.Seq2[api.WebhookFailure, error] {
	return show.Values(api.WebhookFailure{ID: "msg_1", Type: api.EventQuotaReached, Attempts: 11, LastAttempt: fakeTime, Error: "it is gone"},
		api.WebhookFailure{ID: "msg_2", Type: api.EventQuotaReached, Attempts: 1, NextAttempt: time.Unix(1e9, 0)})
}

func (fakeWebhooks) TestWebhook(context.Context, string) (api.WebhookAttempt, error) {
	return api.WebhookAttempt{ID: "msg_test", Status: 410, Error: "it is gone"}, nil
}

func (fakeWebhooks) RetryWebhook(_ context.Context, id string) (api.Webhook, error) {
	return api.Webhook{ID: id, Status: api.WebhookStatus{State: api.WebhookActive, Retrying: 3}}, nil
}

func (fakeWebhooks) RemoveWebhook(context.Context, string) error { return nil }

func TestWebhookCommands(t *testing.T) {
	cluster := newFakeCluster()
	server := httptest.NewServer(restapi.New(cluster, cluster, restapi.Config{Webhooks: fakeWebhooks{}}))
	defer server.Close()
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"add https://app.example --type quota --type pin.failed --namespace acme", exitOK,
			"in namespace acme: quota,pin.failed to https://app.example\nStore this signing secret now; it cannot be shown again:\nwhsec_c2VjcmV0\n"},
		{"add https://app.example --type alert --all-namespaces", exitOK, "alert of all namespaces to"},
		{"add -Q https://app.example", exitOK, "\nwhsec_c2VjcmV0\n"},
		{"add app.example", exitLocalError, "http or https URL"},
		{"add https://app.example --type pinned", exitLocalError, "--type: unknown event type"},
		{"add https://app.example --type=", exitLocalError, "--type is empty"},
		{"ls", exitOK, "| acme | disabled | https://app.example/hooks | Events: pin,quota | Delivered: 41 | Retrying: 1 | Abandoned: 2 |"},
		{"ls", exitOK, "> gaps: 3;"},
		{"ls --enc csv", exitOK, "id,namespace,name,url,"},
		{"failures ID", exitOK, "| Next: abandoned | it is gone\n"},
		{"test ID", exitLocalError, "the test message was not delivered: it is gone"},
		{"test ID --enc json", exitLocalError, `"status": 410`},
		{"retry ID", exitOK, "is active; failed deliveries to send again: 3"},
		{"rm ID", exitOK, "removed webhook " + fakeWebhookID},
		{"rm 5d1e", exitOK, "removed webhook " + fakeWebhookID},
		{"rm 5", exitLocalError, "invalid webhook ID"},
		{"rm billing", exitOK, "removed webhook aaaa000000000001"},
		{"rm aaaa", exitLocalError, "several webhooks"},
		{"rm", exitLocalError, "\ncluster-ctl: webhook rm takes one"},
		{"ls --all-namespaces", exitOK, "Name: billing"},
		{"failures ID", exitOK, "| Next: due |"},
		{"rm whsec_c2VjcmV0", exitLocalError, "invalid webhook ID"},
	} {
		var out strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		args := strings.Fields(strings.Replace("cluster-ctl --host "+server.URL+" webhook "+c.args, " ID", " "+fakeWebhookID, 1))
		if code := p.run(t.Context(), args); code != c.code || !strings.Contains("\n"+out.String(), c.want) || strings.Contains(out.String(), "\x1b") {
			t.Errorf("%s: exit code %d, output:\n%s", c.args, code, &out)
		}
	}
}
