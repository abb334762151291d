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
		tokenCreateCommand(p), tokenLsCommand(p), p.withoutNamespace(tokenRevokeCommand(p)))
}

func tokenCreateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "create",
		Usage: "Create an API token",
		Description: "The token is shown once; the cluster stores only its hash. It works on every peer and every API, as a bearer token " +
			"(--token) or as the password of any user name.\n\n" +
			"An administrator must give --namespace. A customer's new token belongs to the customer's namespace.\n\n" +
			"--scope is required. The scopes are: read (content, pins, statuses, usage and the audit log; also " +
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
			namespace, err := p.newTokenNamespace(c)
			if err != nil {
				return err
			}
			token, err := parseNewToken(c, namespace, p.expiryBase(c))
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

// tokenID returns the ID in the secret of an API token, and false for any other text.
func tokenID(secret string) (string, bool) {
	rest, ok := strings.CutPrefix(secret, api.TokenPrefix)
	if !ok {
		return "", false
	}
	id, _, _ := strings.Cut(rest, "_")
	return id, true
}

// newTokenNamespace returns --namespace, or else the namespace of a customer's token. An administrator
// gets no default, because a forgotten flag would give a customer access to the default namespace.
func (p *program) newTokenNamespace(c *cli.Context) (string, error) {
	if name := c.String("namespace"); name != "" || !p.hasAPIToken {
		return name, nil
	}
	for token, err := range p.cluster.Tokens(c.Context, "") { // listing namespaces would need the scope read
		if err != nil {
			return "", err
		}
		if token.ID == p.apiTokenID && !token.Scopes.Allows(api.ScopeAdmin) {
			return token.Namespace, nil
		}
	}
	return "", nil
}

// parseNewToken parses the flags of 'token create'.
func parseNewToken(c *cli.Context, namespace string, now time.Time) (token api.Token, err error) {
	token = api.Token{Namespace: namespace, Name: c.String("name")}
	if token.Namespace == "" {
		return token, usagef("--namespace is required; name the customer's namespace, or use '--namespace %s' for your own token, "+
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
			if inSecret, ok := tokenID(id); ok {
				id = inSecret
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
