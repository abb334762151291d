package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dirsync"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/ignorerules"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// recallSyncOptions completes o, which has the flags of this run, with the options of its name, and returns the ignore rules.
func (p *program) recallSyncOptions(c *cli.Context, o *dirsync.Options) (*ignorerules.Placed, error) {
	root, err := filepath.Abs(o.Path)
	if err != nil {
		return nil, err
	}
	change, err := syncChange(c, root, o.Params.PinOptions)
	if err != nil {
		return nil, err
	}
	saved, err := dirsync.Recall(c.Context, p.cluster, change)
	if _, refused := errors.AsType[dirsync.RefusedError](err); refused {
		return nil, usagef("%v", err)
	} else if err != nil {
		return nil, err
	}
	for flag, value := range saved.Format {
		if !slices.Contains(dirsync.FormatFlags, flag) || c.Set(flag, value) != nil {
			return nil, usagef("cannot use the saved option %q=%q; upgrade cluster-ctl, or use --replace-options", flag, value)
		}
	}
	if o.Params, err = p.dagParamsFor(c, "unixfs"); err != nil {
		return nil, fmt.Errorf("%w; --clear removes a saved option", err)
	}
	o.Use(saved)
	rules, err := ignorerules.Place(savedSources(root, saved.Ignore))
	if err != nil {
		return nil, usagef("%v", err)
	}
	return rules, nil
}

// syncChange returns the options that the flags name. root is the absolute path of the source.
func syncChange(c *cli.Context, root string, pin api.PinOptions) (dirsync.Change, error) {
	reset, err := readOptionReset(c, pin)
	if err != nil {
		return dirsync.Change{}, err
	}
	change := dirsync.Change{Pin: pin, Format: map[string]string{}, Reset: reset}
	if c.IsSet("keep") {
		change.Keep = new(c.Int("keep"))
	}
	if c.IsSet("hidden") {
		change.Hidden = new(c.Bool("hidden"))
	}
	for _, flag := range dirsync.FormatFlags {
		if c.IsSet(flag) {
			change.Format[flag] = fmt.Sprint(c.Value(flag))
		}
	}
	sources, err := ignoreSources(c)
	if err != nil {
		return change, err
	}
	if _, err := ignorerules.Place(sources); err != nil { // before the cluster is asked
		return change, usagef("%v", err)
	}
	for _, source := range sources {
		rules := api.SyncRules{Text: []byte(source.Text), Seen: source.PathsTo(root)}
		if source.File != "" {
			file, err := filepath.Abs(source.File)
			if err != nil {
				return change, err
			}
			if rules.File, err = filepath.Rel(root, file); err != nil { // it is on another drive
				rules.File = filepath.Join("..", filepath.Base(file))
			}
			rules.File = filepath.ToSlash(rules.File)
		}
		change.Ignore = append(change.Ignore, rules)
	}
	return change, nil
}

// savedSources returns the saved rules for the directory root. If a file of rules is still there and has changed, both
// texts apply. The new one is not saved, because the cluster must not be able to choose a file for upload.
func savedSources(root string, saved []api.SyncRules) (sources []ignorerules.Source) {
	for _, rules := range saved {
		source := ignorerules.Source{Text: string(rules.Text), Seen: rules.Seen}
		if rules.File != "" {
			source.File = filepath.Join(root, filepath.FromSlash(rules.File))
		}
		sources = append(sources, source)
		if info, err := os.Stat(source.File); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if text, err := textfile.ReadVerbatim(source.File); err == nil && text != source.Text {
			source.Text = text
			sources = append(sources, source)
		}
	}
	return sources
}

// syncFlagsOf returns saved options as the flags that set them.
func syncFlagsOf(o api.SyncOptions) string {
	flags := []string{"--keep=" + strconv.Itoa(o.Keep)}
	add := func(flag, value string) { flags = append(flags, fmt.Sprintf("--%s=%q", flag, value)) }
	if o.Hidden {
		flags = append(flags, "--hidden")
	}
	for _, rules := range o.Ignore {
		if rules.File == "" {
			add("ignore", string(rules.Text))
		} else {
			add("ignore-rules-path", rules.File)
		}
	}
	for _, flag := range dirsync.FormatFlags {
		if value, found := o.Format[flag]; found {
			add(flag, value)
		}
	}
	o.Pin.Name, o.Pin.Mode = "", ""
	query := o.Pin.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if key, found := strings.CutPrefix(name, "meta-"); found {
			add("metadata", key+"="+query.Get(name))
		} else {
			add(strings.TrimPrefix(name, "user-"), query.Get(name))
		}
	}
	return strings.Join(flags, " ")
}
