package daemon

import (
	"context"
	"errors"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
)

// Webhooks, download links and upload URLs are grants: they give others some of their creator's access, and end with it.

// maxParallelRemovals bounds the writes of endGrants that wait for the log together.
const maxParallelRemovals = 64

// endGrants removes the grants of a user.
func (d *Daemon) endGrants(ctx context.Context, user string) error {
	creator := api.Caller{User: user}.Principal()
	var removals errgroup.Group
	removals.SetLimit(maxParallelRemovals)
	remove := func(write func() error) {
		removals.Go(func() error {
			if err := write(); !errors.Is(err, api.ErrNotFound) {
				return err
			}
			return nil
		})
	}
	for hook, err := range d.state.Webhooks(api.AllNamespaces) {
		if err != nil {
			return errors.Join(err, removals.Wait())
		}
		if hook.Creator == creator {
			remove(func() error { return d.cluster.RemoveWebhook(ctx, hook.Namespace, hook.ID) })
		}
	}
	for token, err := range d.state.APITokens("") {
		if err != nil {
			return errors.Join(err, removals.Wait())
		}
		switch {
		case token.Creator != creator:
		case token.IsDownloadLink():
			remove(func() error { return d.cluster.RevokeDownloadLink(ctx, token.ID) })
		case token.Upload != nil:
			remove(func() error { return d.cluster.RemoveAPIToken(ctx, token.ID) })
		}
	}
	return removals.Wait()
}

// admitsCreator reports whether this peer serves the links and upload URLs of a creator.
func (d *Daemon) admitsCreator(creator string) bool {
	return d.auth == nil || d.auth.Policy().AdmitsCreator(creator)
}

// grantedPoster sends a message only while the creator of its webhook has access.
type grantedPoster struct{ *Daemon }

func (p grantedPoster) Send(ctx context.Context, to api.StoredWebhook, id string, body []byte) webhook.Result {
	switch valid, err := p.hasAccess(to.Creator); {
	case err != nil:
		return webhook.Result{Problem: "the token that created the webhook cannot be read", Cause: err}
	case !valid:
		return webhook.Result{Problem: "the token or user that created the webhook has no access any more; add the webhook again"}
	}
	return p.webhookSender.Send(ctx, to, id, body)
}

// hasAccess reports whether an api.Caller.Principal can use any peer. Only the leader can tell.
func (d *Daemon) hasAccess(principal string) (bool, error) {
	switch kind, name, _ := strings.Cut(principal, ":"); kind {
	case "token":
		token, found, err := d.state.APIToken(name)
		return found && (token.ExpiresAt.IsZero() || d.cluster.CredentialTime().Before(token.ExpiresAt)), err
	case "user":
		return settings.MayLogIn(d.settings.Combined(), d.monitor.EachSettings, name), nil
	}
	return true, nil
}
