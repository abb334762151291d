package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
)

// The status is polled every waitInterval. Without --wait, a command still waits up to waitSettle,
// so that it does not print a status that is about to change.
const (
	waitInterval = 200 * time.Millisecond
	waitSettle   = time.Second
)

func waitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "no-status", Aliases: []string{"ns"}, Usage: "print the pin instead of its status"},
		&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the content is pinned on enough peers (see --wait-limit), or for 'pin rm' unpinned on all"},
		&cli.IntFlag{Name: "wait-limit", Aliases: []string{"wl"},
			Usage: "wait for `NUMBER` peers, or all holders if there are fewer (implies --wait; 0: two within the pin's minimum and maximum, or all for 'pin rm')"},
		waitTimeoutFlag(),
	}
}

func waitTimeoutFlag() cli.Flag {
	return &cli.DurationFlag{Name: "wait-timeout", Aliases: []string{"wt"},
		Usage: "stop waiting after `DURATION` (implies --wait; 0: no limit)"}
}

// waitOptions says what to wait for and print after a pin or unpin.
type waitOptions struct {
	target  api.TrackerStatus
	wait    bool
	status  bool // print the status at the end instead of the pin
	limit   int  // peers that must reach the target; 0: until the pin is stored
	timeout time.Duration
}

func parseWait(c *cli.Context, target api.TrackerStatus) (waitOptions, error) {
	w := waitOptions{target: target, wait: c.Bool("wait") || c.IsSet("wait-limit") || c.IsSet("wait-timeout"),
		status: !c.Bool("no-status"), limit: c.Int("wait-limit"), timeout: c.Duration("wait-timeout")}
	if w.limit < 0 {
		return w, usagef("--wait-limit %d is negative", w.limit)
	}
	if w.wait && c.Bool("dry-run") {
		return w, usagef("--dry-run changes nothing, so there is nothing to wait for")
	}
	if w.timeout < 0 {
		return w, usagef("--wait-timeout %s is negative", w.timeout)
	}
	return w, nil
}

// awaited returns how many peers must reach the target for a pin.
func (w waitOptions) awaited(pin api.Pin) pinwait.Pin {
	if w.limit == 0 && w.target == api.StatusPinned && pin.ReplicationFactorMin > 0 { // otherwise it is on every peer
		return pinwait.Pin{Cid: pin.Cid, Limit: pin.WantedCopies(), Minimum: pin.ReplicationFactorMin}
	}
	return pinwait.Pin{Cid: pin.Cid, Limit: w.limit}
}

// limitTime returns a context that ends after the timeout, if there is one.
func (w waitOptions) limitTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if w.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, w.timeout, fmt.Errorf("timed out after %s", w.timeout))
}

// changePin calls do, waits as the flags say for the pin to reach a status, and prints the outcome.
func (p *program) changePin(c *cli.Context, until api.TrackerStatus, do func() (api.PinResult, error)) error {
	wait, err := parseWait(c, until)
	if err != nil {
		return err
	}
	result, err := do()
	if err != nil {
		return err
	}
	switch {
	case until != api.StatusUnpinned || !isOnlyPublished(result.Pin) || wait.wait || c.Bool("force") || p.JSON:
		p.warn(result.Warning)
	case p.Terminal && result.Warning != "": // leaving a published upload to its name is ordinary, and the printed pin shows that name
		p.Notef("%s", show.Sentence(result.Warning))
	}
	if until == api.StatusUnpinned && result.Warning != "" { // something else keeps the CID pinned
		wait.wait = false
	}
	return p.afterChange(c.Context, result.Pin, wait)
}

// isOnlyPublished reports whether a pin is that with which an IPNS name keeps its target indefinitely.
func isOnlyPublished(pin api.Pin) bool {
	return strings.HasPrefix(pin.Name, held.TargetPrefix) && pin.Metadata["holdfast-name"] != "" && pin.ExpireAt.IsZero()
}

// warn prints a warning, if there is one, to stderr. Like an error, it is JSON with --enc json.
func (p *program) warn(text string) {
	switch {
	case text == "":
	case p.JSON:
		_ = show.JSON(p.Err, map[string]string{"warning": text}) // there is nowhere to report a write error
	default:
		p.Notef("warning: %s", show.Sentence(text))
	}
}

// afterChange waits as w says after a pin or unpin, and prints the pin or its status.
func (p *program) afterChange(ctx context.Context, pin api.Pin, w waitOptions) error {
	if !w.wait && !w.status {
		return show.OnePin(&p.Screen, pin, false)
	}
	info, err := p.waitFor(ctx, pin, w)
	if code := api.CodeOf(err); !w.wait && (code == api.CodeForbidden || code == api.CodeRateLimited) {
		// The change was made, but the token lacks the read scope or is rate-limited, so print the pin.
		return show.OnePin(&p.Screen, pin, false)
	}
	if w.status && info.Cid.Defined() {
		// Print the status even if the wait failed: it shows why.
		return errors.Join(show.OneStatus(&p.Screen, info), err)
	}
	if err != nil {
		return err
	}
	return show.OnePin(&p.Screen, pin, false)
}

// waitFor waits until the pin reaches the target on enough peers, cannot reach it, or the timeout
// expires, and returns the last status. Without w.wait it returns within waitSettle, and not
// reaching the target is not an error.
func (p *program) waitFor(ctx context.Context, pin api.Pin, w waitOptions) (api.GlobalPinInfo, error) {
	if !w.wait {
		w.timeout = waitSettle
	}
	waitCtx, cancel := w.limitTime(ctx)
	defer cancel()
	awaited, live, began := w.awaited(pin), p.Live(), time.Now()
	estimate := waitEstimate{pin: awaited, stat: p.cluster.Stat}
	info, err := pinwait.One(waitCtx, awaited, w.target, waitInterval, func() (api.GlobalPinInfo, error) {
		info, err := p.cluster.Status(waitCtx, pin.Cid, false)
		if err == nil && w.wait {
			headline, details := describeWait(info, awaited, w.target, time.Since(began))
			if p.estimates(pin, w) {
				details = append(estimate.describe(waitCtx, info), details...)
			}
			live.Set(headline, details)
		}
		return info, err
	})
	live.Clear()
	switch {
	case err == nil:
		return info, nil
	case !w.wait && ctx.Err() == nil:
		return p.cluster.Status(ctx, pin.Cid, false)
	case api.CodeOf(err) == api.CodeForbidden:
		return info, cannotWait(err)
	case waitCtx.Err() != nil && ctx.Err() == nil:
		return info, &waitTimeoutError{fmt.Sprintf("%v; the operation continues in the background", err)}
	}
	return info, err
}

// describeWait says how many peers a wait needs, and what those that are not done are doing.
func describeWait(info api.GlobalPinInfo, pin pinwait.Pin, target api.TrackerStatus, elapsed time.Duration) (string, []string) {
	peers, reached := show.Pending(info, target)
	needed := reached + len(peers)
	if pin.Limit > 0 {
		needed = min(needed, pin.Limit)
	}
	return fmt.Sprintf("waiting until it is %s on %s: %d done (%s)",
		target, english.Plural(needed, "peer", ""), reached, elapsed.Truncate(time.Second)), peers
}

// cannotWait wraps the error of a --wait whose API token may pin or unpin but not read statuses.
func cannotWait(err error) error {
	return fmt.Errorf("the change was made, but --wait cannot read its status: %w", err)
}

func watchFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "watch", Usage: "refresh the output until interrupted"},
		&cli.DurationFlag{Name: "interval", Value: 2 * time.Second, Usage: "`DURATION` between refreshes with --watch"},
	}
}

// watch calls draw once, or repeatedly with --watch. Transient errors are printed and do not end the loop.
func (p *program) watch(c *cli.Context, draw func(*show.Screen) error) error {
	if !c.Bool("watch") {
		p.warnOfUnused(c, "without --watch", "interval")
		return draw(&p.Screen)
	}
	if p.CSV {
		return usagef("--watch cannot be combined with --enc csv, which is one table with one header")
	}
	every := c.Duration("interval")
	if every < 100*time.Millisecond {
		return usagef("--interval %s is too short; use at least 100ms", every)
	}
	for {
		if err := p.Redraw(draw); err != nil && c.Context.Err() == nil {
			if !isTransient(err) {
				return err
			}
			p.Notef("%s", show.Sentences(err.Error()))
		}
		select {
		case <-c.Context.Done():
			return nil
		case <-time.After(every):
		}
	}
}

// isTransient reports whether a retry may succeed.
func isTransient(err error) bool {
	code := api.CodeOf(err)
	return code == api.CodeUnavailable || code == api.CodeNoLeader || code == api.CodeRateLimited
}
