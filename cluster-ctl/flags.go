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

// filterFlags returns the flags that filter and page the pinset.
func filterFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "only pins named `NAME`"},
		&cli.StringFlag{Name: "name-prefix", Usage: "only pins whose name starts with `PREFIX`"},
		&cli.StringSliceFlag{Name: "meta", Usage: "only pins with the metadata `KEY=VALUE`; if repeated, all must match"},
		&cli.StringFlag{Name: "peer", Usage: "only pins allocated to the peer `PEER-ID`"},
		&cli.StringFlag{Name: "created-after", Usage: "only pins created after `TIME`, such as 2030-01-31 (UTC), 2030-01-31T12:00:00Z or Unix seconds"},
		&cli.StringFlag{Name: "created-before", Usage: "only pins created before `TIME`"},
		&cli.StringFlag{Name: "after", Usage: "start after `CID`, the last CID of the previous page"},
		&cli.UintFlag{Name: "limit", Usage: "show at most `NUMBER` results (0: no limit)"},
		&cli.BoolFlag{Name: "count", Usage: "print only the number of matching pins, ignoring --after and --limit"},
	}
}

// parseFilter parses the flags of filterFlags.
func parseFilter(c *cli.Context) (api.PinFilter, error) {
	f := api.PinFilter{Name: c.String("name"), NamePrefix: c.String("name-prefix"), Limit: int(c.Uint("limit"))}
	pairs, err := keyValues(c.StringSlice("meta"))
	if err != nil {
		return f, err
	}
	f.Meta = pairs
	if len(pairs) < len(c.StringSlice("meta")) {
		return f, usagef("--meta is set twice for the same key; a key has only one value")
	}
	if text := c.String("peer"); text != "" {
		if f.Peer, err = api.DecodePeer(text); err != nil {
			return f, usagef("%v", err)
		}
	}
	if f.CreatedAfter, err = timeFlag(c, "created-after"); err != nil {
		return f, err
	}
	if f.CreatedBefore, err = timeFlag(c, "created-before"); err != nil {
		return f, err
	}
	if text := c.String("after"); text != "" {
		f.After, err = parseCid(text)
	}
	return f, err
}

// timeFlag parses a flag as a time. It returns the zero time if the flag is not set.
func timeFlag(c *cli.Context, name string) (time.Time, error) {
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

// keyValues parses KEY=VALUE pairs. It returns nil if there are none.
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

func parseCid(text string) (api.Cid, error) {
	c, err := api.ParseCid(text)
	if err != nil {
		return c, usagef("%v", err)
	}
	return c, nil
}

// cidArg parses the command's only argument as a CID.
func cidArg(c *cli.Context) (api.Cid, error) {
	text, err := oneArg(c, "CID")
	if err != nil {
		return api.Cid{}, err
	}
	return parseCid(text)
}

// pathArg returns the command's only argument, which must be a CID or a path.
func pathArg(c *cli.Context) (string, error) {
	if c.NArg() > 1 {
		return "", usagef("%s takes one CID or path, got %d arguments; for many, use --from FILE, or --from - for standard input", c.Command.HelpName, c.NArg())
	}
	text, err := oneArg(c, "CID or path")
	if err != nil {
		return "", err
	}
	return parsePath(text)
}

// parsePath validates a CID or path and returns it unchanged.
func parsePath(text string) (string, error) {
	if _, _, err := api.ParsePath(text); err != nil {
		return "", usagef("%v", err)
	}
	return text, nil
}

// seconds is a flag value that accepts whole seconds, as ipfs-cluster-ctl does, or a duration.
type seconds time.Duration

// Set implements flag.Value.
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

// String implements flag.Value.
func (s *seconds) String() string { return time.Duration(*s).String() }
