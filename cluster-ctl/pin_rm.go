package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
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
		Name:      "rm",
		Usage:     "Unpin a CID or IPFS path",
		ArgsUsage: "CID|PATH",
		Description: "Removes the pin from the namespace. With --name, the CID stays pinned under its other names. " +
			"Without, it loses them all; but if it has several and is a version of a sync or a follow, that needs --force. " +
			"With --from, such a CID loses only the name on its line, and so does any CID whose line has one of its older names. " +
			"If the namespace has a trash, the pin goes there, and 'cluster-ctl trash restore CID' brings it back. " +
			"Blocks that no other pin needs stay on disk until 'cluster-ctl ipfs gc' runs " +
			"or a peer is low on space.\n\nExamples:\n  cluster-ctl pin rm CID\n  cluster-ctl pin rm --name photos\n  cluster-ctl pin rm --from cids.txt --dry-run",
		Flags: slices.Concat([]cli.Flag{pinNameFlag(), &cli.BoolFlag{Name: "force", Usage: "unpin even if the pin is protected"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm a mass unpin without prompting"},
			&cli.BoolFlag{Name: "dry-run",
				Usage: "change nothing; show what would be unpinned, what is protected, what would go to the trash, and what would lose its last copy"}},
			waitFlags(), fromFlags()),
		Action: func(c *cli.Context) error {
			if c.IsSet("from") {
				return p.unpinFrom(c)
			}
			p.warnOfUnusedListFlags(c)
			path, err := p.unpinArg(c)
			if err != nil {
				return err
			}
			options := client.UnpinOptions{Force: c.Bool("force")}
			if options.Name, err = p.unpinName(c, path); err != nil {
				return err
			}
			if c.Bool("dry-run") && options.Name != "" {
				return p.previewNamedUnpin(c.Context, path, options)
			}
			if c.Bool("dry-run") {
				line, err := api.ParseBulkText(path, true, api.PinOptions{})
				if err != nil {
					return err
				}
				line.Force = c.Bool("force")
				return p.previewUnpins(c.Context, slices.Values([]api.BulkLine{line}), line.Force)
			}
			return p.changePin(c, api.StatusUnpinned, func() (api.PinResult, error) {
				result, err := p.cluster.UnpinPath(c.Context, path, options)
				if refusal := api.AsError(err); errors.Is(err, api.ErrUnconfirmed) {
					if err := p.confirmPrompt(c)(refusal); err != nil {
						return api.PinResult{}, err
					}
					options.Confirm = refusal.Confirm
					return p.cluster.UnpinPath(c.Context, path, options)
				}
				return result, p.explainAbsence(c, path, err)
			})
		},
	}
}

// unpinArg returns the CID or path that the argument or --name identifies.
func (p *program) unpinArg(c *cli.Context) (string, error) {
	if !c.IsSet("name") {
		return pathArg(c)
	}
	id, err := namedPin(c, p.upToDate())
	return id.String(), err
}

// unpinName returns the --name of an unpin of the CID id, or "" if the peer is too old to remove one name alone.
func (p *program) unpinName(c *cli.Context, id string) (string, error) {
	if !c.IsSet("name") {
		return "", nil
	}
	capabilities, err := p.cluster.Capabilities(c.Context)
	if errors.Is(err, api.ErrNotFound) {
		return "", nil
	}
	if route, _ := capabilities.Route(http.MethodDelete, "/pins/"+id); !slices.Contains(route.Parameters, "name") {
		return "", err
	}
	return c.String("name"), nil
}

// previewNamedUnpin prints what an unpin of one name would do, as previewUnpins does.
func (p *program) previewNamedUnpin(ctx context.Context, id string, options client.UnpinOptions) error {
	preview, err := p.cluster.PreviewUnpin(ctx, id, options)
	if err != nil {
		return err
	}
	return show.One(&p.Screen, preview, func(w io.Writer, preview api.UnpinPreview) {
		var sum show.Unpins
		sum.Add(preview, options.Force)
		show.Unpin(w, preview)
		sum.Text(w)
	})
}

// unpinFrom unpins every entry of the --from file.
func (p *program) unpinFrom(c *cli.Context) error {
	if c.IsSet("name") {
		return usagef("specify either --name or --from, not both")
	}
	p.warnOfUnused(c, "with --from", "no-status")
	run, input, err := p.newBulkRun(c, api.StatusUnpinned)
	if err != nil {
		return err
	}
	defer input.Close()
	run.unpin, run.force = true, c.Bool("force")
	run.resumed = c.IsSet("resume-from") && p.idempotencyKey(c) != ""
	if c.Bool("dry-run") {
		return run.preview(c)
	}
	run.confirmer = &unpinConfirmer{prompt: p.confirmPrompt(c)}
	return run.run(c)
}

func pinConfirmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "confirm",
		Usage:     "Confirm a mass unpin that the cluster has blocked",
		ArgsUsage: "TOKEN",
		Description: "When a user unpins a large part of the pinset, further unpins are rejected until they are confirmed (see the " +
			"settings unpins.percent and unpins.free). TOKEN is shown in the error and in the alert. Confirming allows all " +
			"unpins of that user for the time set by unpins.window, including those from clients that cannot send a confirmation.",
		Action: func(c *cli.Context) error {
			token, err := oneArg(c, "token")
			if err != nil {
				return err
			}
			confirmed, err := p.cluster.ConfirmUnpins(c.Context, token)
			return printResult(&p.Screen, confirmed, err, show.Confirmed)
		},
	}
}

// confirmPrompt returns a function that asks the user to confirm a rejected mass unpin. The
// function returns an error if the user declines or there is no terminal.
func (p *program) confirmPrompt(c *cli.Context) func(*api.Error) error {
	return func(refusal *api.Error) error {
		if c.Bool("yes") {
			return nil
		}
		if !p.interactive || c.String("from") == "-" {
			return &api.Error{Code: refusal.Code, Confirm: refusal.Confirm,
				Message: refusal.Message + "; use 'pin rm --yes' to confirm without a prompt"}
		}
		if p.askToContinue(refusal.Message) {
			return nil
		}
		return refusal
	}
}

// askToContinue prints a warning and reports whether the user answers yes.
func (p *program) askToContinue(warning string) bool {
	fmt.Fprintf(p.Err, "%s\nContinue? [y/N] ", show.Wrap(show.Sentence(warning), p.ErrWidth()))
	answer, _ := bufio.NewReader(p.in).ReadString('\n') // no answer means no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

// unpinConfirmer handles the mass-unpin guard during a bulk run. Lines that were rejected before
// the user confirmed are sent again at the end.
type unpinConfirmer struct {
	prompt func(*api.Error) error

	mu    sync.Mutex     // held during the prompt, which pauses sending
	token string         // confirmation token for all further lines
	sent  []api.BulkLine // lines that await a result, oldest first
	retry []api.BulkLine

	// refusal is set once the user has declined. No further line is sent, but those that were still get their results.
	refusal error
}

// lines records each line and adds the token to it, if there is one.
func (q *unpinConfirmer) lines(of iter.Seq[api.BulkLine]) iter.Seq[api.BulkLine] {
	mark := func(line *api.BulkLine) (send bool) {
		q.mu.Lock()
		defer q.mu.Unlock()
		line.Confirm = q.token
		q.sent = append(q.sent, *line)
		return q.refusal == nil
	}
	return func(yield func(api.BulkLine) bool) {
		for line := range of {
			if !mark(&line) || !yield(line) {
				return
			}
		}
	}
}

// handleResult consumes the next result, and reports whether its line must be sent again.
func (q *unpinConfirmer) handleResult(result client.BulkResult) (again bool, _ error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	line := q.sent[0]
	q.sent = q.sent[1:]
	if result.Err == nil || result.Err.Code != api.CodeUnconfirmed {
		return false, nil
	}
	if line.Confirm == q.token && q.refusal == nil {
		if line.Confirm == result.Err.Confirm {
			return false, result.Err // rejected despite the right token
		}
		if q.refusal = q.prompt(result.Err); q.refusal == nil {
			q.token = result.Err.Confirm
		}
	}
	q.retry = append(q.retry, line)
	return true, nil
}

// declined returns the refusal that the user has not confirmed, or nil. It accepts a nil receiver.
func (q *unpinConfirmer) declined() error {
	if q == nil {
		return nil
	}
	return q.refusal
}

// retryLines returns the lines to send again, or nil if there are none. It accepts a nil receiver.
func (q *unpinConfirmer) retryLines() iter.Seq[api.BulkLine] {
	if q == nil || len(q.retry) == 0 || q.refusal != nil {
		return nil
	}
	lines := q.retry
	q.retry, q.sent = nil, nil
	return q.lines(slices.Values(lines))
}

// previewUnpins prints what would be unpinned, and a summary. A line that would fail is an error,
// as it is without --dry-run.
func (p *program) previewUnpins(ctx context.Context, lines iter.Seq[api.BulkLine], force bool) error {
	var sum show.Unpins
	var failed *api.Error // last failure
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
				p.Notef("line %d: %s", result.Line, show.Sentence(result.Err.Message))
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
		_ = show.One(&p.Screen, &sum, func(w io.Writer, sum *show.Unpins) { sum.Text(w) }) // text output cannot fail
	}
	if sum.Failed > 0 {
		return api.Errorf(api.CodeInvalid, "%d of %d lines would fail", sum.Failed, sum.Asked)
	}
	return nil
}
