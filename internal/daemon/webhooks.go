package daemon

import (
	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// openWebhooks builds the parts that send webhook requests. The Raft log must be open.
func (d *Daemon) openWebhooks(g *worker.Group) error {
	allowed, err := d.opts.Config.WebhookRanges()
	if err != nil {
		return err
	}
	logger := d.loggerFor("webhooks")
	d.webhookSender = webhook.NewSender(webhook.Filter{Allow: allowed}, d.opts.Version.Version, logger)
	d.webhookSender.Wall = d.now
	g.AtStop("webhook connections", d.webhookSender.Close)
	d.webhooks = webhook.NewDispatcher(webhook.Deps{Store: d.state, Log: d.log, Sender: grantedPoster{d}, Wall: d.now, Logger: logger})
	return nil
}
