package daemon

import (
	"context"
	"sync"

	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
)

// openWebhooks builds the parts that send webhook requests. The Raft log must be open.
func (d *Daemon) openWebhooks(g *group) error {
	allowed, err := d.opts.Config.WebhookRanges()
	if err != nil {
		return err
	}
	logger := d.loggerFor("webhooks")
	d.webhookSender = webhook.NewSender(webhook.Filter{Allow: allowed}, d.opts.Version.Version, logger)
	d.webhookSender.Wall = d.now
	g.atStop("webhook connections", d.webhookSender.Close)
	d.webhooks = webhook.NewDispatcher(webhook.Deps{Store: d.state, Log: d.log, Sender: d.webhookSender, Wall: d.now, Logger: logger})
	return nil
}

// lead runs the leader's loops, delivers webhooks and follows names until ctx is cancelled.
func (d *Daemon) lead(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { d.cluster.Lead(ctx) })
	_ = d.cluster.AwaitClock(ctx) // they run even if the clocks disagree
	loops.Go(func() { d.webhooks.Lead(ctx) })
	loops.Go(func() { d.leadFollows(ctx) })
	loops.Go(func() { d.leadPublications(ctx) })
	loops.Wait()
}
