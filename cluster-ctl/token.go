package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func tokenCommand(p *program) *cli.Command {
	return group("token", "Manage API tokens (for join tokens, see 'cluster-service token')",
		tokenCreateCommand(p), tokenLsCommand(p), tokenRevokeCommand(p))
}

func tokenCreateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "create",
		Usage: "Create an API token for the namespace that --namespace names",
		Description: "The token is shown once; the cluster stores only its hash. It works on every peer and every API, as a bearer token " +
			"(--token) or as the password of any user name.\n\n" +
			"--namespace and --scope are required. The scopes are: read (content, pins, statuses, usage and the audit log; also " +
			"needed for the --wait of other commands); pin; unpin; purge (empty the trash); add (upload content and pin it); webhook (manage webhooks); " +
			"name (manage IPNS names); token (manage tokens with no more rights). Tokens of the namespace " +
			"'default' can also have metrics, node (MFS, keys, IPNS, the swarm) and admin (everything).\n\n" +
			"To let a peer join the cluster, use 'cluster-service token create' instead.\n\n" +
			"Examples:\n  cluster-ctl token create --namespace acme --scope read,pin,unpin,add\n" +
			"  cluster-ctl token create --namespace acme --scope add --expire-in 90d -Q\n" +
			"  cluster-ctl token create --namespace default --scope metrics --name grafana",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "scope", Usage: "comma-separated `SCOPES` of the token (required)"},
			&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "label the token with `NAME`"},
			&cli.DurationFlag{Name: "expire-in", Usage: "let the token expire after `DURATION`, such as 90d", DefaultText: "never"},
			&cli.BoolFlag{Name: "quieter", Aliases: []string{"Q"}, Usage: "print only the token"},
		},
		Action: func(c *cli.Context) error {
			token, err := parseNewToken(c, p.expiryBase(c))
			if err != nil {
				return err
			}
			token, err = p.cluster.CreateToken(c.Context, token)
			if errors.Is(err, api.ErrUnknownOutcome) {
				return fmt.Errorf("%w; if 'cluster-ctl token ls' shows the new token, revoke it, because its secret is lost", err)
			}
			if c.Bool("quieter") {
				return printResult(&p.Screen, token, err, func(w io.Writer, t api.Token) { fmt.Fprintln(w, show.Name(t.Secret)) })
			}
			return printResult(&p.Screen, token, err, show.NewToken)
		},
	}
}

// parseNewToken parses the flags of 'token create'.
func parseNewToken(c *cli.Context, now time.Time) (token api.Token, err error) {
	token = api.Token{Namespace: c.String("namespace"), Name: c.String("name")}
	if token.Namespace == "" {
		return token, usagef("--namespace is required; name your own namespace, or use '--namespace %s' as an administrator, "+
			"or 'cluster-service token create' for a join token", api.DefaultNamespace)
	}
	if token.Scopes, err = api.ParseScopes(strings.Join(c.StringSlice("scope"), ",")); err != nil {
		return token, usagef("--scope: %v", err)
	}
	if token.Scopes == 0 {
		return token, usagef("--scope is required, such as --scope read,pin,unpin,add")
	}
	if c.IsSet("expire-in") {
		if c.Duration("expire-in") <= 0 {
			return token, usagef("--expire-in must be positive; omit it for a token that never expires")
		}
		token.ExpiresAt = now.Add(c.Duration("expire-in"))
	}
	if err := token.ValidateNew(now); err != nil {
		return token, usagef("%v", err)
	}
	return token, nil
}

func tokenLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "ls",
		Usage: "List API tokens, without their secrets",
		Description: "Lists the tokens of all namespaces that the caller may see, unless --namespace names one. " +
			"The last use is rounded down to the hour.\n\nExample:\n  cluster-ctl token ls --namespace acme",
		Action: func(c *cli.Context) error {
			return show.List(&p.Screen, p.cluster.Tokens(c.Context, ""), show.TokenListing())
		},
	})
}

func tokenRevokeCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "revoke",
		Usage:     "Revoke an API token on all peers",
		ArgsUsage: "ID",
		Description: "ID is shown by 'cluster-ctl token ls' and in the audit log. The token itself is also accepted. Its upload URLs stop " +
			"working, as do the tokens that it created with the scope token. Its pins stay.\n\nExample:\n  cluster-ctl token revoke 3f9a1c0b7d2e4856",
		Action: func(c *cli.Context) error {
			id, err := oneArg(c, "token ID")
			if err != nil {
				return err
			}
			if rest, isSecret := strings.CutPrefix(id, api.TokenPrefix); isSecret {
				id, _, _ = strings.Cut(rest, "_")
			}
			if err := api.ValidateTokenID(id); err != nil {
				return usagef("%v", err)
			}
			if err := p.cluster.RevokeToken(c.Context, id); err != nil {
				return err
			}
			return show.One(&p.Screen, map[string]string{"revoked": id}, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "revoked token %s\n", id)
			})
		},
	}
}
