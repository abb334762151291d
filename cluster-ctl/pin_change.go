package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func pinRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "rm",
		Usage:       "let go of a CID",
		ArgsUsage:   "CID|PATH",
		Description: "The peers drop their pins. The blocks stay until 'cluster-ctl ipfs gc' or until space is short.",
		Flags: slices.Concat([]cli.Flag{&cli.BoolFlag{Name: "force", Usage: "also if the pin is protected"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "do not ask whether it is meant when very many pins go"},
			&cli.BoolFlag{Name: "dry-run", Usage: "change nothing, and tell what would go, what is protected, and what no other pin keeps"}},
			waitFlags(), fromFlags()),
		Action: func(c *cli.Context) error {
			if c.IsSet("from") {
				run, input, err := p.newBulkRun(c)
				if err != nil {
					return err
				}
				defer input.Close()
				run.unpin, run.force = true, c.Bool("force")
				if c.Bool("dry-run") {
					return run.preview(c)
				}
				run.meant = &confirming{ask: p.asking(c)}
				return run.run(c)
			}
			path, err := pathArg(c)
			if err != nil {
				return err
			}
			if c.Bool("dry-run") {
				line, err := api.ParseBulkText(path, true, api.PinOptions{})
				if err != nil {
					return err
				}
				return p.previewUnpins(c.Context, slices.Values([]api.BulkLine{line}), c.Bool("force"))
			}
			return p.change(c, api.StatusUnpinned, func() (api.PinResult, error) {
				options := client.UnpinOptions{Force: c.Bool("force")}
				result, err := p.cluster.UnpinPath(c.Context, path, options)
				if refusal := api.AsError(err); errors.Is(err, api.ErrUnconfirmed) {
					if err := p.asking(c)(refusal); err != nil {
						return api.PinResult{}, err
					}
					options.Confirm = refusal.Confirm
					return p.cluster.UnpinPath(c.Context, path, options)
				}
				return result, err
			})
		},
	}
}

func pinConfirmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "confirm",
		Usage:     "say that very many unpins are meant",
		ArgsUsage: "TOKEN",
		Description: "A user who unpins much of the pinset is refused more until somebody confirms that it is no mistake\n" +
			"(settings unpins.percent and unpins.free). The error and the alert show the token. After this all\n" +
			"unpins of that user go on, also those of clients that cannot confirm them themselves.",
		Action: func(c *cli.Context) error {
			token, err := oneArg(c, "token")
			if err != nil {
				return err
			}
			confirmed, err := p.cluster.ConfirmUnpins(c.Context, token)
			if err != nil {
				return err
			}
			return show.One(&p.Screen, confirmed, show.Confirmed)
		},
	}
}

// asking returns what asks whether unpins are meant that were refused; its error says
// that they are not, or that nobody is there to be asked.
func (p *program) asking(c *cli.Context) func(*api.Error) error {
	return func(refusal *api.Error) error {
		if c.Bool("yes") {
			return nil
		}
		if !p.asks || c.String("from") == "-" {
			return &api.Error{Code: refusal.Code, Confirm: refusal.Confirm, Message: refusal.Message + "; 'pin rm --yes' confirms it without a question"}
		}
		fmt.Fprintf(p.Err, "%s\nIs it meant? [y/N] ", show.Sentence(refusal.Message))
		answer, _ := bufio.NewReader(p.in).ReadString('\n') // none is a no
		if answer = strings.ToLower(strings.TrimSpace(answer)); answer == "y" || answer == "yes" {
			return nil
		}
		return refusal
	}
}

// confirming is what a run does about unpins that are refused for being so many. Those
// that were on their way meanwhile are sent again at the end.
type confirming struct {
	ask func(*api.Error) error

	mu    sync.Mutex     // held while somebody is asked: no more is sent then
	token string         // that the lines have from now on
	sent  []api.BulkLine // without a result yet, oldest first
	again []api.BulkLine
}

// lines passes lines on, with the token if there is one.
func (q *confirming) lines(of iter.Seq[api.BulkLine]) iter.Seq[api.BulkLine] {
	mark := func(line *api.BulkLine) {
		q.mu.Lock()
		defer q.mu.Unlock()
		line.Confirm = q.token
		q.sent = append(q.sent, *line)
	}
	return func(yield func(api.BulkLine) bool) {
		for line := range of {
			if mark(&line); !yield(line) {
				return
			}
		}
	}
}

// refused takes the next result, and says whether its line is to be sent again.
func (q *confirming) refused(result client.BulkResult) (bool, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	line := q.sent[0]
	q.sent = q.sent[1:]
	if result.Err == nil || result.Err.Code != api.CodeUnconfirmed {
		return false, nil
	}
	if line.Confirm == q.token {
		if line.Confirm == result.Err.Confirm {
			return false, result.Err // it has what it wants
		}
		if err := q.ask(result.Err); err != nil {
			return false, err
		}
		q.token = result.Err.Confirm
	}
	q.again = append(q.again, line)
	return true, nil
}

// rest are the lines to send again; nil: none.
func (q *confirming) rest() iter.Seq[api.BulkLine] {
	if q == nil || len(q.again) == 0 {
		return nil
	}
	lines := q.again
	q.again, q.sent = nil, nil
	return q.lines(slices.Values(lines))
}

// previewUnpins shows what would go, and how much that is. What cannot go as it was
// asked is an error, as it would be without --dry-run.
func (p *program) previewUnpins(ctx context.Context, lines iter.Seq[api.BulkLine], force bool) error {
	var sum show.Unpins
	var failed *api.Error // the last one
	for result, err := range p.cluster.PreviewUnpins(ctx, lines) {
		if err != nil {
			return err
		}
		sum.Asked++
		if result.Err != nil {
			failed = result.Err
			if sum.Failed++; p.JSON {
				err = show.One(&p.Screen, lineFailure{Line: result.Line, Error: failureJSON(result.Err)}, nil)
			} else {
				_, err = fmt.Fprintf(p.Err, "line %d: %s\n", result.Line, show.Sentence(result.Err.Message))
			}
			if err != nil {
				return err
			}
			continue
		}
		preview, err := result.Preview()
		if err != nil {
			return err
		}
		sum.Add(preview, force)
		if err := show.One(&p.Screen, preview, show.Unpin); err != nil {
			return err
		}
	}
	if sum.Asked == 1 && failed != nil {
		return failed
	}
	if !p.JSON {
		sum.Text(p.Out)
	}
	if sum.Failed > 0 {
		return api.Errorf(api.CodeInvalid, "%d of %d lines would fail", sum.Failed, sum.Asked)
	}
	return nil
}

func pinUpdateCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "update",
		Usage:     "keep a CID with the options and holders of another pin",
		ArgsUsage: "EXISTING-CID NEW-CID|PATH",
		Description: "For a new version of something that is pinned already: its holders have most of the\n" +
			"blocks. What no flag says is as with the existing pin, which stays; drop it with\n" +
			"'cluster-ctl pin rm'. If that was to expire after some time, the new one has as much from now on.",
		Flags: append(optionFlags(func(o *api.Option) bool { return o.Update == api.Asked }), waitFlags()...),
		Action: func(c *cli.Context) error {
			if c.NArg() != 2 {
				return usagef("%s takes the existing CID and the new CID or path, got %d arguments", c.Command.HelpName, c.NArg())
			}
			from, err := parseCid(c.Args().Get(0))
			if err != nil {
				return err
			}
			path, err := parsePath(c.Args().Get(1))
			if err != nil {
				return err
			}
			options, err := pinOptions(c)
			if err != nil {
				return err
			}
			options.PinUpdate = from
			return p.change(c, api.StatusPinned, func() (api.PinResult, error) { return p.cluster.PinPath(c.Context, path, options, false) })
		},
	}
}
