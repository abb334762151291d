package cliutil

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"github.com/xrash/smetrics"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

const (
	minSimilarity  = 0.88 // the Jaro-Winkler similarity from which a word counts as a typo of a command
	maxSuggestions = 3
)

// otherTools are the programs whose names users leave in a pasted command line.
var otherTools = []string{"ipfs", "aws", "restic"}

// theirValueFlags are the common global flags of otherTools that take a value.
var theirValueFlags = []string{"--api", "--profile", "--region", "--endpoint-url", "-r", "--repo", "-p", "--password-file"}

// synonyms are words for the same action. An unknown one suggests the first that exists at its level.
var synonyms = [][]string{
	{"ls", "status", "show", "get", "list", "info", "stat"},
	{"rm", "revoke", "unpin", "unset", "unpublish", "cancel", "remove", "delete", "del"},
	{"create", "add", "set", "new", "gen", "put"},
	{"update", "set", "edit", "modify"},
	{"start", "run", "on", "enable"},
	{"cancel", "pause", "off", "stop", "abort", "disable"},
	{"verify", "check", "test"},
	{"rename", "mv"},
}

// Suggestion names the right command for what users know from other tools.
type Suggestion struct {
	// Typed lists command lines without the program's name, separated by ", ". A last word "*" stands
	// for any word that has no better suggestion.
	Typed string
	// Advice is a clause of an error message. It has its commands in single quotes.
	Advice string
}

// Suggestions finds the command that a user meant. It never runs it.
type Suggestions []Suggestion

// Run runs a command line, and adds advice to the error of asking for the help of an unknown command.
func (s Suggestions) Run(ctx context.Context, app *cli.App, args []string) error {
	var noTopic error
	app.CommandNotFound = func(c *cli.Context, name string) {
		noTopic = cli.Exit(fmt.Sprintf("No help topic for '%s'%s", syntax.Redact(name), s.For(c)), 1)
	}
	if err := app.RunContext(ctx, ReorderArgs(app, args)); err != nil {
		return err
	}
	return noTopic
}

// For returns "; " and advice on the unknown command that the arguments of c begin with, or "".
func (s Suggestions) For(c *cli.Context) string {
	var words []string
	for _, level := range c.Lineage() {
		if level.Command != nil && level.Command.Name != "" && level.Command.Name != c.App.Name {
			words = slices.Insert(words, 0, level.Command.Name)
		}
	}
	isValue := false // of a flag before the command, as in "restic -r REPO snapshots"
	for _, arg := range c.Args().Slice() {
		if !isValue && !strings.HasPrefix(arg, "-") && arg != "help" {
			words = append(words, strings.ToLower(arg))
		}
		isValue = slices.Contains(theirValueFlags, arg)
	}
	if advice := s.advise(c.App, words); advice != "" && len(c.Command.Subcommands) > 0 {
		return "; " + advice
	}
	return ""
}

// advise tries the table, then similar commands at the level of the unknown word, then deeper ones.
func (s Suggestions) advise(app *cli.App, words []string) string {
	parent, known := Find(app.Commands, words)
	path, level := slices.Concat([]string{app.Name}, words[:known]), app.Commands
	if parent != nil {
		if level = parent.Subcommands; known == len(words) || len(level) == 0 {
			return try(strings.Join(path, " "))
		}
	}
	if len(words) == 0 {
		return ""
	}
	for n := len(words); n > known; n-- {
		if advice := s.lookup(words[:n]); advice != "" {
			return advice
		}
	}
	if len(words) > 1 && slices.Contains(otherTools, words[0]) && !slices.Contains(otherTools, words[1]) {
		if advice := s.advise(app, words[1:]); advice != "" {
			return advice
		}
	}
	deeper := try(pathsTo(level, strings.Join(path, " "), words[known])...)
	if near := similar(level, words[known]); near != "" && (parent != nil || deeper == "") {
		corrected := slices.Concat(words[:known], []string{near}, words[known+1:])
		return cmp.Or(s.advise(app, corrected), try(strings.Join(path, " ")+" "+near))
	}
	return cmp.Or(deeper, s.lookup(slices.Concat(words[:known], []string{"*"})))
}

func (s Suggestions) lookup(words []string) string {
	typed := strings.Join(words, " ")
	for _, suggestion := range s {
		if slices.Contains(strings.Split(suggestion.Typed, ", "), typed) {
			return suggestion.Advice
		}
	}
	return ""
}

// try returns the advice to use one of the commands, or "" if there are none or too many.
func try(commands ...string) string {
	if len(commands) == 0 || len(commands) > maxSuggestions {
		return ""
	}
	return "try '" + strings.Join(commands, "' or '") + "'"
}

// similar returns the name of the command of which word is a synonym or a typo, or "".
func similar(commands []*cli.Command, word string) (name string) {
	for _, set := range synonyms {
		for _, synonym := range set {
			if slices.Contains(set, word) && commandNamed(commands, synonym) != nil {
				return synonym
			}
		}
	}
	best := minSimilarity
	for _, c := range commands {
		score := smetrics.JaroWinkler(word, c.Name, 0.7, 4)
		if slices.Equal(slices.Sorted(slices.Values([]byte(word))), slices.Sorted(slices.Values([]byte(c.Name)))) {
			score = 1 // swapped letters give a short word a low score
		}
		if score > best && !c.Hidden {
			name, best = c.Name, score
		}
	}
	return name
}

// pathsTo returns the full names of the commands called name, at any depth.
func pathsTo(commands []*cli.Command, prefix, name string) (paths []string) {
	for _, c := range commands {
		switch {
		case c.Hidden || c.Name == "help": // the cli package can make "help" its own subcommand
		case c.HasName(name):
			paths = append(paths, prefix+" "+c.Name)
		default:
			paths = append(paths, pathsTo(c.Subcommands, prefix+" "+c.Name, name)...)
		}
	}
	return paths
}
