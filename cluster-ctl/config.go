package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const usersSetting = "http.users"

func configCommand(p *program) *cli.Command {
	return group("config", "Show and change the settings of all peers",
		&cli.Command{
			Name:      "get",
			Usage:     "Show the cluster-wide settings, or the value of one",
			ArgsUsage: "[KEY]",
			Description: "Also names the peers that use a value of their own. Passwords are never shown. With --namespace, " +
				"shows the origins of that namespace.\n\nExample:\n  cluster-ctl config get",
			Action: p.getSettings,
		}, &cli.Command{
			Name:      "set",
			Usage:     "Change settings on every peer, without a restart",
			ArgsUsage: "KEY=VALUE...",
			Description: "Changes all the given settings, or none if one is invalid. 'config get' lists the keys. Separate the items of a " +
				"list with commas. A peer's own setting wins. With --namespace, sets origins that only the tokens of that namespace can use.\n\n" +
				"Passwords need --file. The key http.users.NAME takes one password, and http.users replaces all users with lines of " +
				"user:password.\n\nExamples:\n  cluster-ctl config set replication.min=2 replication.max=3\n" +
				"  cluster-ctl config set --file password.txt http.users.admin",
			Flags:  []cli.Flag{&cli.StringFlag{Name: "file", TakesFile: true, Usage: "read the value of the KEY that has none from `FILE`; - is standard input"}},
			Action: p.setSettings,
		}, &cli.Command{
			Name:        "unset",
			Usage:       "Return cluster-wide settings to their defaults, or remove a user",
			ArgsUsage:   "KEY...",
			Description: "The key http.users.NAME removes a user, but not the last one.\n\nExample:\n  cluster-ctl config unset restapi.origins",
			Action: func(c *cli.Context) error {
				return p.changeSettings(c, api.SettingsChange{Unset: c.Args().Slice()})
			},
		})
}

// settingOf returns the setting that a key belongs to.
func settingOf(key string) string {
	if strings.HasPrefix(key, usersSetting+".") {
		return usersSetting
	}
	return key
}

func (p *program) getSettings(c *cli.Context) error {
	if c.NArg() > 1 {
		return usagef("give one key, or none for all settings")
	}
	all, err := p.cluster.Settings(c.Context)
	if err != nil {
		return err
	}
	if c.NArg() == 0 {
		return p.printSettings(all, settingsTable)
	}
	all.Settings = slices.DeleteFunc(all.Settings, func(s api.Setting) bool { return s.Key != c.Args().First() })
	if len(all.Settings) == 0 {
		return usagef("unknown setting %q; 'cluster-ctl config get' lists the cluster's settings, and 'cluster-service config show' those of a peer",
			syntax.Redact(c.Args().First()))
	}
	return p.printSettings(all, func(w io.Writer, one api.Settings) { fmt.Fprintln(w, show.Sentence(one.Settings[0].Value)) })
}

func (p *program) setSettings(c *cli.Context) error {
	values, fileKey, err := parseSettings(c.Args().Slice(), c.IsSet("file"))
	if err == nil && c.IsSet("file") {
		values[fileKey], err = p.readSetting(c.String("file"))
	}
	if err != nil {
		return err
	}
	return p.changeSettings(c, api.SettingsChange{Set: values})
}

// parseSettings reads KEY=VALUE arguments, or one KEY VALUE. With a file, exactly one key has no value.
// The errors quote no argument, which could be a password.
func parseSettings(args []string, hasFile bool) (values map[string]string, fileKey string, _ error) {
	if len(args) == 2 && !hasFile && !strings.Contains(args[0], "=") {
		args = []string{args[0] + "=" + args[1]}
	}
	values = map[string]string{}
	for i, arg := range args {
		key, value, hasValue := strings.Cut(arg, "=")
		switch _, repeated := values[key]; {
		case repeated:
			return nil, "", usagef("argument %d repeats a key; give each setting once, and separate the items of a list with commas", i+1)
		case settingOf(key) == usersSetting && (hasValue || !hasFile):
			return nil, "", usagef("give passwords with --file FILE, or --file - for standard input, because others can see a command line")
		case key == "" || !hasValue && (!hasFile || fileKey != ""):
			return nil, "", usagef("argument %d is not KEY=VALUE, such as replication.max=3", i+1)
		case !hasValue:
			fileKey = key
		}
		values[key] = value
	}
	if hasFile && fileKey == "" {
		return nil, "", usagef("--file needs a key without a value, such as http.users.admin")
	}
	return values, fileKey, nil
}

// readSetting returns the text of a file or of standard input, without its final line breaks.
func (p *program) readSetting(file string) (text string, err error) {
	if file != "-" {
		text, err = textfile.ReadFile(file)
	} else {
		if p.interactive {
			p.Notef("type the value, then Enter and Ctrl-D")
		}
		var data []byte
		data, err = io.ReadAll(io.LimitReader(textfile.NewReader(p.in), ops.MaxSettingsBytes+1))
		text = string(data)
	}
	if err != nil {
		return "", usagef("--file: %v", err)
	}
	if len(text) > ops.MaxSettingsBytes {
		return "", usagef("--file: the value is too large; use at most %d bytes", ops.MaxSettingsBytes)
	}
	return strings.TrimRight(text, "\n"), nil
}

func (p *program) changeSettings(c *cli.Context, change api.SettingsChange) error {
	keys := slices.AppendSeq(slices.Clone(change.Unset), maps.Keys(change.Set))
	if len(keys) == 0 {
		return usagef("name a setting; 'cluster-ctl config get' lists them")
	}
	result, err := p.cluster.ChangeSettings(c.Context, change)
	if err != nil {
		return err
	}
	result.Settings = slices.DeleteFunc(result.Settings, func(s api.Setting) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return settingOf(key) == s.Key })
	})
	return p.printSettings(result, settingsTable)
}

// printSettings prints the settings, and names the peers that do not use them.
func (p *program) printSettings(all api.Settings, text func(io.Writer, api.Settings)) error {
	if err := show.One(&p.Screen, all, text); err != nil || p.JSON {
		return err
	}
	for _, s := range all.Settings {
		for _, o := range s.Overrides {
			own := fmt.Sprintf("%s uses its own %s, %q (%s)", o.PeerName, s.Key, o.Value, o.Reason)
			if s.Set {
				p.warn(own + "; remove that setting there to use the cluster's")
			} else {
				p.Notef("note: %s", show.Sentence(own))
			}
		}
	}
	if len(all.Pending) > 0 {
		p.warn("not confirmed by " + strings.Join(all.Pending, ", ") + "; a peer keeps its earlier settings until it reaches the leader")
	}
	p.warn(all.Warning)
	return nil
}

func settingsTable(w io.Writer, all api.Settings) {
	table := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "SETTING\tSOURCE\tVALUE")
	for _, s := range all.Settings {
		source := "default"
		if s.Set && all.Namespace != "" {
			source = "namespace"
		} else if s.Set {
			source = "cluster"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", s.Key, source, show.Sentence(cmp.Or(s.Value, "-")))
	}
	_ = table.Flush() // the screen reports a failed write
}
