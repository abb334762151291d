package main

import (
	"iter"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func eventsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:  "events",
		Usage: "Follow what happens to pins, quotas, peers, alerts and repairs",
		Description: "Prints each new event that the credential may see, until interrupted. If the connection is lost, it resumes " +
			"through any --host without missing an event. To resume later, pass the last event's ID to --after; piped output, JSON " +
			"and CSV have the IDs. That fails with code 410 if the cluster no longer keeps the events after it.\n\n" +
			"Types: " + api.JoinEventTypes(api.EventTypes(), ", ") + ".\n\n" +
			"Examples:\n  cluster-ctl events --all-namespaces\n  cluster-ctl events --type pin.failed,alert\n" +
			"  cluster-ctl events --cid CID --oldest --no-follow\n  cluster-ctl --enc json events --after ID",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "type", Usage: "only events of these `TYPES` or groups, such as pin.pinned,alert; repeatable"},
			&cli.StringSliceFlag{Name: "cid", Usage: "only events of the pin of `CID`; repeatable"},
			pinNameFlag(),
			allNamespacesFlag("include the pin and quota events of all namespaces (administrators only)"),
			&cli.StringFlag{Name: "after", Usage: "start after the event with this `ID`"},
			&cli.BoolFlag{Name: "oldest", Usage: "start with the oldest event that the cluster keeps"},
			&cli.BoolFlag{Name: "no-follow", Usage: "exit after the latest event; needs --after or --oldest"},
			&cli.UintFlag{Name: "limit", Usage: "exit after `NUMBER` events (0: no limit)"},
		},
		Action: func(c *cli.Context) error {
			query, err := parseEventQuery(c)
			if err != nil {
				return err
			}
			all, err := p.applyAllNamespaces(c)
			if err != nil {
				return err
			}
			if c.IsSet("name") {
				named, err := p.resolvePin(c.Context, c.String("name"))
				if err != nil {
					return err
				}
				query.Cids = append(query.Cids, named)
			}
			return show.List(&p.Screen, p.followEvents(c, query), show.Events(all, !query.NoFollow))
		},
	})
}

func parseEventQuery(c *cli.Context) (query api.EventQuery, err error) {
	query.Oldest, query.NoFollow = c.Bool("oldest"), c.Bool("no-follow")
	if query.Types, err = api.ParseEventTypes(strings.Join(c.StringSlice("type"), ",")); err != nil {
		return query, usagef("--type: %v", err)
	}
	for _, list := range c.StringSlice("cid") {
		for text := range strings.SplitSeq(list, ",") {
			id, err := parseCid(text)
			if err != nil {
				return query, err
			}
			query.Cids = append(query.Cids, id)
		}
	}
	switch query.After, err = api.ParseEventID(c.String("after")); {
	case err != nil:
		return query, usagef("--after: %v", err)
	case c.IsSet("after") && query.After.IsZero(): // a script that lost its ID must not skip events unnoticed
		return query, usagef("--after is empty; give the ID of an event, or omit the flag to start with the next one")
	case c.IsSet("after") && query.Oldest:
		return query, usagef("specify either --after or --oldest, not both")
	case query.NoFollow && !c.IsSet("after") && !query.Oldest:
		return query, usagef("--no-follow would print nothing; add --oldest or --after ID")
	}
	return query, nil
}

// followEvents yields up to --limit events. It reports the state of the connection on stderr, and adds the
// cursor to the error of an interruption.
func (p *program) followEvents(c *cli.Context, query api.EventQuery) iter.Seq2[api.Event, error] {
	return func(yield func(api.Event, error) bool) {
		var cursor api.EventID
		lost, count := false, uint(0)
		options := client.EventOptions{
			Connected: func(after api.EventID) {
				if lost {
					p.Notef("reconnected; no event was missed")
				} else if p.Terminal && !query.NoFollow {
					p.Notef("waiting for events; press Ctrl-C to stop")
				}
				cursor, lost = after, false
			},
			Disconnected: func(err error) {
				if !lost {
					p.Notef("connection lost, reconnecting: %s", show.Sentence(hidePassword(p.args, err.Error())))
				}
				lost = true
			},
		}
		for event, err := range p.cluster.Events(c.Context, query, options) {
			if err != nil && c.Context.Err() != nil && !cursor.IsZero() {
				err = &api.Error{Code: api.CodeUnavailable, Message: "interrupted; resume with --after " + cursor.String(), Err: err}
			}
			if cursor, count = event.ID, count+1; !yield(event, err) || count == c.Uint("limit") {
				return
			}
		}
	}
}
