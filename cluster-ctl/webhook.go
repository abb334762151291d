package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func webhookCommand(p *program) *cli.Command {
	return group("webhook", "Send events to your own HTTP endpoints", webhookAddCommand(p), webhookLsCommand(p),
		webhookTestCommand(p), webhookFailuresCommand(p), webhookRetryCommand(p), webhookRmCommand(p))
}

func webhookAddCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "Post the events of a namespace to a URL from now on",
		ArgsUsage: "URL",
		Description: "Requests are signed as the Standard Webhooks specification describes, with a secret that is shown once. Failed " +
			"deliveries are retried for three days. A token needs the scopes webhook and read.\n\n" +
			"The URL must lead to a public address, unless the peers' setting webhooks.allow includes it. To develop on one machine, " +
			"run 'CLUSTER_WEBHOOKS_ALLOW=127.0.0.1 cluster-service dev'.\n\n" +
			"The event types are " + api.JoinEventTypes(api.EventTypes(), ", ") + ". Peer, alert and repair events concern the entire " +
			"cluster, so only a webhook of the namespace 'default' can receive them.\n\n" +
			"Examples:\n  cluster-ctl webhook add https://app.example/hooks --type pin.pinned\n" +
			"  cluster-ctl webhook add https://ops.example/hooks --type alert,peer",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "type", Usage: "send only these comma-separated event `TYPES` or groups", DefaultText: "pin,quota"},
			&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "label the webhook with `NAME`"},
			&cli.BoolFlag{Name: "all-namespaces", Usage: "send the events of every namespace (administrators only)"},
			&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the secret"},
		},
		Action: func(c *cli.Context) error {
			webhook, err := parseNewWebhook(c)
			if err != nil {
				return err
			}
			webhook, err = p.cluster.CreateWebhook(c.Context, webhook)
			if errors.Is(err, api.ErrUnknownOutcome) {
				return fmt.Errorf("%w; if 'cluster-ctl webhook ls' shows the new webhook, remove it, because its secret is lost", err)
			}
			if c.Bool("quieter") {
				return printResult(&p.Screen, webhook, err, func(w io.Writer, h api.Webhook) { fmt.Fprintln(w, show.Name(h.Secret)) })
			}
			return printResult(&p.Screen, webhook, err, show.NewWebhook)
		},
	}
}

// parseNewWebhook parses the argument and flags of 'webhook add'.
func parseNewWebhook(c *cli.Context) (webhook api.Webhook, err error) {
	webhook = api.Webhook{Namespace: c.String("namespace"), Name: c.String("name"), AllNamespaces: c.Bool("all-namespaces")}
	if webhook.URL, err = oneArg(c, "URL"); err != nil {
		return webhook, err
	}
	if webhook.Types, err = api.ParseEventTypes(strings.Join(c.StringSlice("type"), ",")); err != nil {
		return webhook, usagef("--type: %v", err)
	}
	if c.IsSet("type") && len(webhook.Types) == 0 {
		return webhook, usagef("--type is empty; name an event type such as pin.pinned, or omit the flag")
	}
	if err := webhook.ValidateNew(); err != nil {
		return webhook, usagef("%v", err)
	}
	return webhook, nil
}

func webhookLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "ls",
		Usage: "List webhooks with the state of their deliveries, without their secrets",
		Description: "An administrator gets the webhooks of all namespaces, unless --namespace names one.\n\n" +
			"Example:\n  cluster-ctl webhook ls --namespace acme",
		Flags: []cli.Flag{allNamespacesFlag("list the webhooks of all namespaces, even if the environment selects one")},
		Action: func(c *cli.Context) error {
			if _, err := p.applyAllNamespaces(c); err != nil {
				return err
			}
			return show.List(&p.Screen, p.cluster.Webhooks(c.Context, ""), show.Webhooks())
		},
	})
}

// withWebhookID returns an action that takes a webhook as its argument; see resolveWebhook.
func (p *program) withWebhookID(action func(c *cli.Context, id string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		id, err := oneArg(c, "webhook ID")
		if err != nil {
			return err
		}
		if id, err = p.resolveWebhook(c.Context, id); err != nil {
			return err
		}
		return action(c, id)
	}
}

// minWebhookPrefix keeps a mistyped word from selecting a webhook.
const minWebhookPrefix = 4

const webhookIDHelp = "ID is an ID that 'cluster-ctl webhook ls' shows, four or more of its first characters, or a unique name."

// resolveWebhook returns the ID of the only webhook with text as its name or as a prefix of its ID.
// Errors do not quote text, which may be a secret.
func (p *program) resolveWebhook(ctx context.Context, text string) (string, error) {
	if api.ValidateWebhookID(text) == nil {
		return text, nil
	}
	var ids []string
	for webhook, err := range p.cluster.Webhooks(ctx, "") {
		if err != nil {
			return "", err
		}
		if text != "" && webhook.Name == text || len(text) >= minWebhookPrefix && strings.HasPrefix(webhook.ID, text) {
			ids = append(ids, webhook.ID)
		}
	}
	switch len(ids) {
	case 0:
		return "", usagef("invalid webhook ID or name; use one that 'cluster-ctl webhook ls' shows, or at least %d characters of an ID", minWebhookPrefix)
	case 1:
		return ids[0], nil
	}
	return "", usagef("several webhooks have this name or ID prefix; give the ID of one, which 'cluster-ctl webhook ls' shows")
}

func webhookTestCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "test",
		Usage:     "Send a signed test message to a webhook",
		ArgsUsage: "ID",
		Description: "The peer that --host names sends a message of the type webhook.test, once. The exit code is 1 if the endpoint " +
			"does not accept it.\n\n" + webhookIDHelp + "\n\nExample:\n  cluster-ctl webhook test 5d1e8a7c90b3f246",
		Action: p.withWebhookID(func(c *cli.Context, id string) error {
			attempt, err := p.cluster.TestWebhook(c.Context, id)
			if err := printResult(&p.Screen, attempt, err, show.WebhookAttempt); err != nil || attempt.Delivered {
				return err
			}
			return api.Errorf(api.CodeUnavailable, "the test message was not delivered: %w", errors.New(attempt.Error))
		}),
	}
}

func webhookFailuresCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "failures",
		Usage:     "List the failed deliveries of a webhook",
		ArgsUsage: "ID",
		Description: "Lists the messages that wait for a retry, and the last 100 that were abandoned. A message leaves the list when it " +
			"is delivered.\n\n" + webhookIDHelp + "\n\nExample:\n  cluster-ctl webhook failures 5d1e8a7c90b3f246",
		Action: p.withWebhookID(func(c *cli.Context, id string) error {
			return show.List(&p.Screen, p.cluster.WebhookFailures(c.Context, id), show.WebhookFailures())
		}),
	})
}

func webhookRetryCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "retry",
		Usage:     "Retry the failed deliveries of a webhook now, and enable it if it is disabled",
		ArgsUsage: "ID",
		Description: "Abandoned messages that 'cluster-ctl webhook failures' lists are sent again too. A disabled webhook continues " +
			"with the events that it missed.\n\n" + webhookIDHelp + "\n\nExample:\n  cluster-ctl webhook retry 5d1e8a7c90b3f246",
		Action: p.withWebhookID(func(c *cli.Context, id string) error {
			webhook, err := p.cluster.RetryWebhook(c.Context, id)
			return printResult(&p.Screen, webhook, err, show.RetriedWebhook)
		}),
	}
}

func webhookRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "rm",
		Usage:       "Remove a webhook with its failed deliveries",
		ArgsUsage:   "ID",
		Description: webhookIDHelp + "\n\nExample:\n  cluster-ctl webhook rm 5d1e8a7c90b3f246",
		Action: p.withWebhookID(func(c *cli.Context, id string) error {
			err := p.cluster.RemoveWebhook(c.Context, id)
			return printResult(&p.Screen, map[string]string{"removed": id}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "removed webhook %s\n", id)
			})
		}),
	}
}
