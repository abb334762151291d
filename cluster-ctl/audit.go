package main

import (
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

func auditCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "audit",
		Usage: "Show who changed what, and when",
		Description: "Prints one line per change, oldest first: log index, time, namespace, action, subject and caller. Administrators see " +
			"all namespaces, unless --namespace names one; other tokens see their own. Records are kept for audit.retention " +
			"(30 days by default).\n\n" +
			"After the word 'audit', --token selects records. To authenticate with a token, put --token before it or set " +
			"$CLUSTER_TOKEN.\n\n" +
			"Examples:\n  cluster-ctl audit --cid CID\n  cluster-ctl audit --namespace acme --since 24h\n" +
			"  cluster-ctl --token \"$ADMIN_TOKEN\" audit --token 3f9a1c0b7d2e4856",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "cid", Usage: "only changes to `CID`"},
			pinSelector{&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "only changes to the CID of the pin that is now named `NAME`"}},
			&cli.StringFlag{Name: "token", Usage: "only changes made with the token of this `ID`"},
			&cli.StringFlag{Name: "since", Usage: "only changes from `TIME` on: a date, a time, or a duration before now such as 24h"},
			&cli.Uint64Flag{Name: "after", Usage: "start after the log `INDEX` of the last line of the previous page"},
			&cli.UintFlag{Name: "limit", Usage: "stop after `NUMBER` changes and any others with the same log index (0: no limit)"},
		},
		Action: func(c *cli.Context) error {
			query, err := p.parseAuditQuery(c)
			if err != nil {
				return err
			}
			return show.List(&p.Screen, p.cluster.Audit(c.Context, query), show.AuditListing())
		},
	})
}

func (p *program) parseAuditQuery(c *cli.Context) (query api.AuditQuery, err error) {
	query = api.AuditQuery{Token: c.String("token"), After: c.Uint64("after"), Limit: int(c.Uint("limit"))}
	if c.IsSet("token") {
		if err := api.ValidateTokenID(query.Token); err != nil {
			return query, usagef("--token: %v. To authenticate with a token, put --token before 'audit'", err)
		}
	}
	switch {
	case c.IsSet("cid") && c.IsSet("name"):
		err = usagef("specify either --cid or --name, not both")
	case c.IsSet("cid"):
		query.Cid, err = parseCid(c.String("cid"))
	case c.IsSet("name"):
		query.Cid, err = p.resolvePin(c.Context, c.String("name"))
	}
	if err != nil {
		return query, err
	}
	query.Since, err = sinceFlag(c)
	return query, err
}

// sinceFlag parses --since, a time or a duration before now. It returns the zero time if the flag is
// not set.
func sinceFlag(c *cli.Context) (time.Time, error) { return pastTimeFlag(c, "since") }

// pastTimeFlag is sinceFlag for a flag of any name.
func pastTimeFlag(c *cli.Context, name string) (time.Time, error) {
	text := c.String(name)
	if ago, err := syntax.Duration(strings.TrimSuffix(text, " ago")); err == nil && ago > 0 {
		return time.Now().Add(-ago), nil
	}
	at, err := timeFlag(c, name)
	if err != nil {
		return at, usagef("%v; a duration such as 24h is also accepted", err)
	}
	return at, nil
}
