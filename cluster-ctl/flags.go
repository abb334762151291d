package main

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// filterFlags returns the flags that filter and page the pinset.
func filterFlags() []cli.Flag {
	return []cli.Flag{
		pinSelector{&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "only pins named `NAME`"}},
		pinSelector{&cli.StringFlag{Name: "name-prefix", Usage: "only pins whose name starts with `PREFIX`"}},
		&cli.StringSliceFlag{Name: "meta", Usage: "only pins with the metadata `KEY=VALUE`; if repeated, all must match"},
		&cli.StringFlag{Name: "peer", Usage: "only pins allocated to `PEER`: a name, an ID or the start of an ID"},
		&cli.StringFlag{Name: "created-after",
			Usage: "only pins created after `TIME`, such as 2030-01-31 (UTC), 2030-01-31T12:00:00Z or Unix seconds"},
		&cli.StringFlag{Name: "created-before", Usage: "only pins created before `TIME`"},
		&cli.StringFlag{Name: "after", Usage: "start after `CID`, the last CID of the previous page"},
		&cli.UintFlag{Name: "limit", Usage: "show at most `NUMBER` results (0: no limit)"},
		&cli.BoolFlag{Name: "count", Usage: "print only the number of matching pins, ignoring --after and --limit"},
	}
}

// parseFilter parses the flags of filterFlags.
func (p *program) parseFilter(c *cli.Context) (api.PinFilter, error) {
	f := api.PinFilter{Name: c.String("name"), NamePrefix: c.String("name-prefix"), Limit: int(c.Uint("limit"))}
	pairs, err := keyValues(c.StringSlice("meta"))
	if err != nil {
		return f, err
	}
	f.Meta = pairs
	if len(pairs) < len(c.StringSlice("meta")) {
		return f, usagef("--meta is set twice for the same key; a key has only one value")
	}
	if c.Bool("all-namespaces") && (f.Name != "" || f.NamePrefix != "" || len(f.Meta) > 0) {
		p.Notef("note: with --all-namespaces, names and metadata match only in the default namespace; search a customer's pins with --namespace NAME")
	}
	if c.Bool("count") {
		p.warnOfUnused(c, "with --count", "after", "limit", "size")
	}
	if f.Peer, err = p.peerFlag(c); err != nil {
		return f, err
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
	c, err := reported.Cid(text)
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
	id, err := parseCid(text)
	return id, suggestName(c, text, err)
}

// suggestName adds a hint to err, the error of parsing text as a CID or path, if the command can
// select a pin with --name.
func suggestName(c *cli.Context, text string, err error) error {
	if err == nil || c.IsSet("name") || strings.HasPrefix(text, "/") {
		return err
	}
	for _, flag := range c.Command.Flags {
		if _, selects := flag.(pinSelector); selects && slices.Contains(flag.Names(), "name") {
			return usagef("%v; to select a pin by its name, use --name", err)
		}
	}
	return err
}

// pathArg returns the command's only argument, which must be a CID or a path.
func pathArg(c *cli.Context) (string, error) {
	if c.NArg() > 1 {
		return "", usagef("%s takes one CID or path, got %d arguments; for many, use --from FILE, or --from - for standard input",
			c.Command.HelpName, c.NArg())
	}
	text, err := oneArg(c, "CID or path")
	if err != nil {
		return "", err
	}
	path, err := parsePath(text)
	return path, suggestName(c, text, err)
}

// parsePath returns the CID or path of a pasted link.
func parsePath(text string) (string, error) {
	path, err := reported.Literal(text)
	if err != nil {
		return "", usagef("%v", err)
	}
	return path, nil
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

// localFlag returns the flag that limits a command to the contacted peer.
func (p *program) localFlag(usage string) cli.Flag {
	return &cli.BoolFlag{Name: "local", Usage: usage, Action: func(_ *cli.Context, local bool) error {
		if !local {
			return nil
		}
		return p.needChosenPeer()
	}}
}

// pinFlags returns the flags for pin options, except the flag names and aliases listed in taken.
func pinFlags(taken ...string) []cli.Flag {
	return optionFlags(func(*api.Option) bool { return true }, taken...)
}

func optionFlags(which func(*api.Option) bool, taken ...string) []cli.Flag {
	var out []cli.Flag
	for _, option := range api.Options {
		for _, p := range option.Params {
			if p.Flag == "" || !which(option) || slices.Contains(taken, p.Flag) {
				continue
			}
			short := slices.DeleteFunc(slices.Clone(p.Short), func(name string) bool { return slices.Contains(taken, name) })
			switch {
			case p.Keyed() || p.Kind == api.Multiaddrs:
				out = append(out, &cli.StringSliceFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			case p.Kind == api.Number:
				out = append(out, &cli.IntFlag{Name: p.Flag, Aliases: short, Usage: p.Help, DefaultText: p.Default})
			case p.Kind == api.Duration:
				out = append(out, &cli.DurationFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			case p.Kind == api.Switch:
				out = append(out, &cli.BoolFlag{Name: p.Flag, Aliases: short, Usage: p.Help})
			default:
				out = append(out, &cli.StringFlag{Name: p.Flag, Aliases: short, Usage: p.Help, Value: p.Default})
			}
		}
	}
	return out
}

// pinOptions parses and validates the flags of pinFlags.
func (p *program) pinOptions(c *cli.Context) (api.PinOptions, error) {
	if c.IsSet("replication") && (c.IsSet("replication-min") || c.IsSet("replication-max")) {
		return api.PinOptions{}, usagef("--replication sets both the minimum and the maximum; remove --replication-min and --replication-max")
	}
	if c.IsSet("shard-size") && !c.IsSet("shard") && !c.IsSet("erasure") {
		return api.PinOptions{}, usagef("--shard-size has no effect without --shard or --erasure; add one of them")
	}
	q := url.Values{}
	for _, option := range api.Options {
		for _, param := range option.Params {
			if param.Flag == "" || !c.IsSet(param.Flag) {
				continue
			}
			if err := p.setParam(c, q, &param); err != nil {
				return api.PinOptions{}, err
			}
		}
	}
	o, err := api.ReadPinOptions(q, p.expiryBase(c))
	var paramErr *api.ParamError
	if errors.As(err, &paramErr) {
		return o, usagef("--%s: %v", paramErr.Param.Flag, paramErr.Err)
	}
	if err != nil {
		return o, usagef("%v", err)
	}
	return o, nil
}

// setParam copies the flag of an option to its REST parameters.
func (p *program) setParam(c *cli.Context, q url.Values, param *api.Param) error {
	switch {
	case param.Keyed():
		pairs, err := keyValues(c.StringSlice(param.Flag))
		for key, value := range pairs {
			q.Set(strings.TrimSuffix(param.Name, "KEY")+key, value)
		}
		return err
	case param.Kind == api.Multiaddrs:
		q.Set(param.Name, strings.Join(c.StringSlice(param.Flag), ","))
	case param.Kind == api.PeerIDs:
		ids, err := p.resolvePeerList(c.Context, c.String(param.Flag))
		if err != nil {
			return fmt.Errorf("--%s: %w", param.Flag, err)
		}
		q.Set(param.Name, ids)
	default:
		q.Set(param.Name, fmt.Sprint(c.Value(param.Flag)))
	}
	return nil
}
