package main

import (
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/ignorerules"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// ignoreSources returns the rules of --ignore-rules-path, followed by those of --ignore.
func ignoreSources(c *cli.Context) (sources []ignorerules.Source, _ error) {
	for _, file := range c.StringSlice("ignore-rules-path") {
		text, err := textfile.ReadVerbatim(file)
		if err != nil {
			return nil, usagef("cannot read --ignore-rules-path %q: %v", file, err)
		}
		sources = append(sources, ignorerules.Source{Text: text, File: file})
	}
	for _, rule := range c.StringSlice("ignore") {
		sources = append(sources, ignorerules.Source{Text: rule})
	}
	return sources, nil
}

// ignoreRules parses the ignoreSources.
func ignoreRules(c *cli.Context) (*ignorerules.Placed, error) {
	sources, err := ignoreSources(c)
	if err != nil {
		return nil, err
	}
	rules, err := ignorerules.Place(sources)
	if err != nil {
		return nil, usagef("%v", err)
	}
	return rules, nil
}

// warnOfRules prints the warnings of rules after an upload.
func (p *program) warnOfRules(rules *ignorerules.Placed) {
	for _, text := range rules.Warnings() {
		p.warn(text)
	}
}
