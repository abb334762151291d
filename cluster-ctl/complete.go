package main

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

const (
	// completionTimeout limits how long the shell waits for the cluster.
	completionTimeout = 2 * time.Second
	// maxCompletedPins limits the pins whose names are offered.
	maxCompletedPins = 1000
	// cursor stands for the value being completed when the command line is parsed. No argument can contain it.
	cursor = "\x00"
)

func completionCommand() *cli.Command {
	command := cliutil.CompletionWithValues("cluster-ctl", usagef, "peer", "allocations", "allocs", "name", "n", "name-prefix", "from-name")
	command.Description = "Completes commands, flags, and the names of peers and pins. Names come from the peer that the command " +
		"line and the environment select; if it does not answer within two seconds, none are offered.\n\n" + command.Description
	return command
}

// completeValues prints the names of the peers or pins that can be at the cursor, and nothing if the
// cluster cannot be asked. It returns exitLocalError if no name belongs there.
func (p *program) completeValues(ctx context.Context, request cliutil.ValuesRequest) int {
	flag, typed := "", request.Current
	if strings.HasPrefix(typed, "-") {
		name, value, joined := strings.Cut(typed, "=")
		if !joined {
			return exitLocalError
		}
		flag, typed = name+"=", value
	}
	args, known := expandVariables(request.Words)
	if !known || len(args) == 0 {
		return exitLocalError
	}
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	// The line is parsed as usual, but every command's action is replaced.
	quiet := &program{Screen: show.Screen{Out: io.Discard, Err: io.Discard}, args: args, loginsPath: p.loginsPath}
	app, code := quiet.app(), exitLocalError
	app.EnableBashCompletion, app.UseShortOptionHandling = false, true
	app.Action = func(c *cli.Context) error {
		if values, ok := quiet.valuesAtCursor(c, typed); ok {
			for i := range values {
				values[i] = flag + values[i]
			}
			request.Reply(p.Out, values)
			code = exitOK
		}
		return nil
	}
	cliutil.Walk(app.Commands, func(command *cli.Command) { command.Action, command.Before, command.After = app.Action, nil, nil })
	_ = app.RunContext(ctx, cliutil.ReorderArgs(app, append(args, flag+cursor))) // an invalid line has no completions
	return code
}

// expandVariables replaces environment variables and a leading ~/ in words. It reports false if a
// variable is not exported, because the request could then go to another peer or namespace.
func expandVariables(words []string) (expanded []string, known bool) {
	known = true
	for _, word := range words {
		if rest, ok := strings.CutPrefix(word, "~/"); ok {
			word = "$HOME/" + rest
		}
		expanded = append(expanded, os.Expand(word, func(name string) string {
			value, exported := os.LookupEnv(name)
			known = known && exported
			return value
		}))
	}
	return expanded, known
}

// valuesAtCursor returns the candidates for the flag or argument that is the cursor. It reports false if
// that is neither a peer nor the name of a pin.
func (p *program) valuesAtCursor(c *cli.Context, typed string) ([]string, bool) {
	if c.Command.ArgsUsage == peerArgsUsage && slices.Equal(c.Args().Slice(), []string{cursor}) {
		return p.peerCandidates(c.Context, typed), true
	}
	for _, flag := range c.Command.Flags {
		name := flag.Names()[0]
		if c.String(name) != cursor {
			continue
		}
		switch _, selectsPin := flag.(pinSelector); {
		case selectsPin:
			return p.pinCandidates(c, typed), true
		case name == "peer":
			return p.peerCandidates(c.Context, typed), true
		case name == "allocations":
			listed := typed[:strings.LastIndex(typed, ",")+1]
			var lists []string
			for _, peer := range p.peerCandidates(c.Context, typed[len(listed):]) {
				if !slices.Contains(strings.Split(listed, ","), peer) {
					lists = append(lists, listed+peer)
				}
			}
			return lists, true
		}
	}
	return nil, false
}

// peerCandidates returns each name that identifies a peer. It returns an ID if the peer has no such
// name, or if the start of the ID has been typed.
func (p *program) peerCandidates(ctx context.Context, typed string) (candidates []string) {
	members, _ := p.listMembers(ctx) // completion is silent about failures
	for _, member := range members {
		id, err := p.resolvePeer(ctx, member.PeerName)
		named := err == nil && id == member.ID && show.Sentence(member.PeerName) == member.PeerName
		if named {
			candidates = append(candidates, member.PeerName)
		}
		if !named || typed != "" {
			candidates = append(candidates, member.ID.String())
		}
	}
	return candidates
}

// pinCandidates returns the names that begin with typed, as far as they arrive in time.
func (p *program) pinCandidates(c *cli.Context, typed string) (names []string) {
	if _, err := p.applyAllNamespaces(c); err != nil {
		return nil
	}
	for pin, err := range p.cluster.Allocations(c.Context, api.PinFilter{NamePrefix: typed, Limit: maxCompletedPins}) {
		if err != nil {
			break
		}
		if pin.Name != "" {
			names = append(names, pin.Name)
		}
	}
	return names
}
