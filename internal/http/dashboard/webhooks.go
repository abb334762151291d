package dashboard

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

type webhooksData struct {
	Rows           []api.Webhook
	Pager          pager
	Filter, Target namespaceChoice // of the list, and of a new webhook
	Types          []option
	Created        api.Webhook // the webhook that this request created, with its secret
}

func (v *request) webhooks() error { return v.showWebhooks(api.Webhook{}) }

func (v *request) showWebhooks(created api.Webhook) error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, v.client.Webhooks(ctx, v.namespaceOrAll()))
	if err != nil && created.Secret == "" { // the secret can be shown only now, so show it even without the list
		return err
	}
	data := webhooksData{Rows: rows, Pager: links, Created: created, Filter: v.chooseNamespace(ctx, v.namespaceOrAll(), true)}
	data.Target = data.Filter
	data.Target.Selected = cmp.Or(v.field("namespace"), v.namespace())
	for _, t := range api.EventTypes() {
		checked := t.Scope() == api.ScopeRead
		if v.problem != nil {
			checked = slices.Contains(v.r.PostForm["type"], string(t))
		}
		if v.may(t.Scope()) {
			data.Types = append(data.Types, option{Value: string(t), Checked: checked})
		}
	}
	return render(v, view{Template: "webhooks", Title: "Webhooks", Section: "webhooks", Address: "/ui/webhooks"}, data)
}

func (v *request) createWebhook() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	hook := api.Webhook{URL: v.field("url"), Name: v.field("name"), Namespace: cmp.Or(v.field("namespace"), v.caller.In())}
	if hook.Namespace == api.AllNamespaces {
		hook.Namespace, hook.AllNamespaces = api.DefaultNamespace, true
	}
	if hook.Types, err = api.ParseEventTypes(strings.Join(v.r.PostForm["type"], ",")); err != nil {
		return err
	}
	if len(hook.Types) == 0 {
		return api.Errorf(api.CodeInvalid, "a webhook needs at least one event type")
	}
	if hook, err = v.client.CreateWebhook(ctx, hook); err != nil {
		return err
	}
	return v.showWebhooks(hook)
}

type webhookData struct {
	api.Webhook
	Failures []api.WebhookFailure
	Pager    pager
}

func (v *request) webhook() (err error) {
	ctx, cancel := v.context()
	defer cancel()
	var data webhookData
	if data.Webhook, err = v.client.Webhook(ctx, v.r.PathValue("id")); err != nil {
		return err
	}
	if data.Failures, data.Pager, err = numberedPage(v, v.client.WebhookFailures(ctx, data.ID)); err != nil {
		return err
	}
	return render(v, view{Template: "webhook", Title: cmp.Or(clip(data.Name), "Webhook "+data.ID), Section: "webhooks", Live: true,
		Address: "/ui/webhooks/" + data.ID}, data)
}

func (v *request) testWebhook() error {
	ctx, cancel := v.context()
	defer cancel()
	attempt, err := v.client.TestWebhook(ctx, v.r.PathValue("id"))
	if err != nil {
		return err
	}
	if !attempt.Delivered {
		return api.Errorf(api.CodeUnavailable, "the test event was not delivered: %s", attempt.Error)
	}
	return v.redirect("/ui/webhooks/"+v.r.PathValue("id"), "webhook-delivered")
}

func (v *request) retryWebhook() error {
	ctx, cancel := v.context()
	defer cancel()
	hook, err := v.client.RetryWebhook(ctx, v.r.PathValue("id"))
	if err != nil {
		return err
	}
	return v.redirect("/ui/webhooks/"+hook.ID, "webhook-retry")
}

func (v *request) removeWebhook() error {
	ctx, cancel := v.context()
	defer cancel()
	if err := v.client.RemoveWebhook(ctx, v.r.PathValue("id")); err != nil {
		return err
	}
	return v.redirect("/ui/webhooks", "webhook-remove")
}
