package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// selectFlags select entries of the pinset.
func selectFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "only pins of this `NAME`"},
		&cli.StringFlag{Name: "name-prefix", Usage: "only pins whose name begins with `TEXT`"},
		&cli.StringSliceFlag{Name: "meta", Usage: "only pins with this metadata, `KEY=VALUE`; may be repeated, then all must match"},
		&cli.StringFlag{Name: "peer", Usage: "only pins that the peer with this `ID` shall hold"},
		&cli.StringFlag{Name: "created-after", Usage: "only pins later than `TIME`, such as 2030-01-31 (UTC), 2030-01-31T12:00:00Z, or unix seconds"},
		&cli.StringFlag{Name: "created-before", Usage: "only pins earlier than `TIME`"},
		&cli.StringFlag{Name: "after", Usage: "only what follows `CID` in the list: the last of the page before"},
		&cli.UintFlag{Name: "limit", Usage: "at most `NUMBER` results; 0: all"},
		&cli.BoolFlag{Name: "count", Usage: "tell only how many there are in all, whatever --after and --limit"},
	}
}

// selection reads the flags of selectFlags.
func selection(c *cli.Context) (api.PinFilter, error) {
	f := api.PinFilter{Name: c.String("name"), NamePrefix: c.String("name-prefix"), Limit: int(c.Uint("limit"))}
	pairs, err := keyValues(c.StringSlice("meta"))
	if err != nil {
		return f, err
	}
	f.Meta = pairs
	if len(pairs) < len(c.StringSlice("meta")) {
		return f, usagef("--meta is given twice for one key, which has one value only")
	}
	if text := c.String("peer"); text != "" {
		if f.Peer, err = api.DecodePeer(text); err != nil {
			return f, usagef("%v", err)
		}
	}
	if f.CreatedAfter, err = moment(c, "created-after"); err != nil {
		return f, err
	}
	if f.CreatedBefore, err = moment(c, "created-before"); err != nil {
		return f, err
	}
	if text := c.String("after"); text != "" {
		f.After, err = parseCid(text)
	}
	return f, err
}

// moment reads a flag that is a time.
func moment(c *cli.Context, name string) (time.Time, error) {
	text := c.String(name)
	if text == "" {
		return time.Time{}, nil
	}
	at, err := api.ParseTime(text)
	if err != nil {
		return at, usagef("--%s: %v", name, err)
	}
	return at, nil
}

// keyValues reads KEY=VALUE pairs; nil if there are none.
func keyValues(pairs []string) (map[string]string, error) {
	var out map[string]string
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, usagef("metadata %q is not KEY=VALUE", pair)
		}
		if out == nil {
			out = map[string]string{}
		}
		out[key] = value
	}
	return out, nil
}

// oneArg returns the only argument of a command.
func oneArg(c *cli.Context, what string) (string, error) {
	if c.NArg() != 1 {
		return "", usagef("%s takes one %s, got %d arguments", c.Command.HelpName, what, c.NArg())
	}
	return c.Args().First(), nil
}

func noArgs(c *cli.Context) error {
	if c.NArg() != 0 {
		return usagef("%s takes no argument, got %q", c.Command.HelpName, c.Args().First())
	}
	return nil
}

func parseCid(text string) (api.Cid, error) {
	c, err := api.ParseCid(text)
	if err != nil {
		return c, usagef("%v", err)
	}
	return c, nil
}

// cidArg reads the only argument of a command that takes a CID.
func cidArg(c *cli.Context) (api.Cid, error) {
	text, err := oneArg(c, "CID")
	if err != nil {
		return api.Cid{}, err
	}
	return parseCid(text)
}

// pathArg reads the one argument of a command that takes a CID or a path.
func pathArg(c *cli.Context) (string, error) {
	if c.NArg() > 1 {
		return "", usagef("%s takes one CID or path, got %d arguments; --from FILE takes many, and --from - from standard input", c.Command.HelpName, c.NArg())
	}
	text, err := oneArg(c, "CID or path")
	if err != nil {
		return "", err
	}
	return parsePath(text)
}

// parsePath checks a CID or path, and returns it as it was given.
func parsePath(text string) (string, error) {
	if _, _, err := api.ParsePath(text); err != nil {
		return "", usagef("%v", err)
	}
	return text, nil
}

// seconds is a flag value that reads whole seconds, as the incumbent does, or
// a duration.
type seconds time.Duration

// Set reads the text of the flag.
func (s *seconds) Set(text string) error {
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		*s = seconds(time.Duration(n) * time.Second)
		return nil
	}
	d, err := syntax.Duration(text)
	if err != nil || d < 0 {
		return fmt.Errorf("%q is neither seconds nor a duration such as 1m30s", text)
	}
	*s = seconds(d)
	return nil
}

// String returns the duration's text.
func (s *seconds) String() string { return time.Duration(*s).String() }
