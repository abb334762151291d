package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// followPatience is how long --wait tolerates a failing follow. A name often resolves at the second attempt.
const followPatience = 30 * time.Second

func followCommand(p *program) *cli.Command {
	return group("follow", "Keep the targets of IPNS and DNSLink names pinned",
		followAddCommand(p), followLsCommand(p), followCheckCommand(p), followRmCommand(p))
}

func followWaitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until the target is complete, or the follow has been failing for 30 seconds"},
		waitTimeoutFlag(),
	}
}

func followAddCommand(p *program) *cli.Command {
	applies := func(o *api.Option) bool {
		return !slices.Contains([]string{"mode", "user_allocations", "expire_at", "protect", "max_size", "shard", "shard_size", "erasure"}, o.Key)
	}
	return &cli.Command{
		Name:      "add",
		Usage:     "Pin each new target of a name",
		ArgsUsage: "/ipns/NAME",
		Description: "NAME is an IPNS key or a DNSLink domain. A version stays pinned until a newer one is complete. Nothing is unpinned " +
			"if the name does not resolve, or if its new target is too large or unavailable.\n\n" +
			"If the name is already followed, only the settings that you give change.\n\n" +
			"Example:\n  cluster-ctl follow add /ipns/docs.example.org --keep 3 --max-size 10GiB",
		Flags: slices.Concat([]cli.Flag{
			&cli.IntFlag{Name: "keep", DefaultText: "as before, at first 1", Usage: "keep the last `N` complete versions pinned"},
			&cli.StringFlag{Name: "max-size", Usage: "refuse a version that is larger than `BYTES`, such as 10GiB"},
			&cli.DurationFlag{Name: "interval", DefaultText: "as before, at first 5m", Usage: "check the name every `DURATION`"},
			&cli.BoolFlag{Name: "pinset", Usage: "the name points to a published pinset: pin its entries, up to --max-size in all"},
			&cli.StringFlag{Name: "budget", Usage: "short for --pinset --max-size `BYTES`"},
		}, optionFlags(applies), resetFlags(), followWaitFlags()),
		Action: func(c *cli.Context) error {
			spec, err := p.parseFollowSpec(c)
			if err != nil {
				return err
			}
			added, err := p.cluster.AddFollow(c.Context, spec)
			if err != nil {
				return err
			}
			return p.finishFollow(c, added, false)
		},
	}
}

// parseFollowSpec parses the argument and flags of 'follow add'.
func (p *program) parseFollowSpec(c *cli.Context) (spec api.FollowSpec, err error) {
	interval := c.Duration("interval")
	spec = api.FollowSpec{Keep: c.Int("keep"), IntervalSeconds: int64(interval / time.Second), Pinset: c.Bool("pinset") || c.IsSet("budget")}
	switch {
	case c.IsSet("keep") && spec.Keep < 1:
		return spec, usagef("--keep must be at least 1")
	case spec.Pinset && c.IsSet("keep"):
		return spec, usagef("a followed pinset keeps only its current version; omit --keep")
	case c.IsSet("interval") && interval < api.MinFollowInterval:
		return spec, usagef("--interval must be at least 1s")
	case c.IsSet("budget") && c.IsSet("max-size"):
		return spec, usagef("--budget sets --max-size; give only one of them")
	case c.IsSet("budget"):
		if err := c.Set("max-size", c.String("budget")); err != nil {
			return spec, err
		}
	}
	if spec.Name, err = followArg(c); err != nil {
		return spec, err
	}
	if spec.Options, err = p.pinOptions(c); err != nil {
		return spec, err
	}
	if spec.Reset, err = readOptionReset(c, spec.Options); err != nil {
		return spec, err
	}
	if err := spec.Validate(); err != nil {
		return spec, usagef("%v", err)
	}
	return spec, nil
}

// followArg returns the name that is the command's only argument. It also checks the flags of --wait.
func followArg(c *cli.Context) (string, error) {
	if timeout := c.Duration("wait-timeout"); timeout < 0 {
		return "", usagef("--wait-timeout %s is negative", timeout)
	}
	name, err := oneArg(c, "name, such as /ipns/example.org")
	if err != nil {
		return "", err
	}
	if address, err := reported.Parse(name); err == nil && address.Name() != "" {
		name = address.Name()
	}
	if name, err = api.ParseIPNSName(name); err != nil {
		return "", usagef("%v", err)
	}
	return name, nil
}

// finishFollow waits for a follow if the flags ask for that, and prints it. A failing follow is an error
// after a wait, or if strict is set.
func (p *program) finishFollow(c *cli.Context, f api.Follow, strict bool) (err error) {
	if c.Bool("wait") || c.IsSet("wait-timeout") {
		began, timeout := time.Now(), c.Duration("wait-timeout")
		if f, err = p.awaitFollow(c.Context, f, timeout); err != nil {
			return err
		}
		if timeout > 0 {
			timeout = max(timeout-time.Since(began), waitSettle)
		}
		if err := p.awaitTarget(c.Context, f, timeout); err != nil {
			return err
		}
		strict = true
	}
	if err := show.One(&p.Screen, f, show.Follow(time.Now())); err != nil || !strict || f.State != api.FollowFailing {
		return err
	}
	return api.Errorf(api.CodeUnavailable, "the follow of %s is failing: %w", f.Name, errors.New(f.LastError))
}

// awaitTarget waits until the current version of a follow is stored. It becomes current with its minimum of copies.
func (p *program) awaitTarget(ctx context.Context, f api.Follow, timeout time.Duration) error {
	if f.Pinset || f.State != api.FollowCurrent || !f.Target.Defined() {
		return nil
	}
	pin, err := p.cluster.Allocation(ctx, f.Target)
	if err == nil {
		_, err = p.waitFor(ctx, pin, waitOptions{target: api.StatusPinned, wait: true, timeout: timeout})
	}
	if errors.Is(err, api.ErrNotFound) { // a newer version has replaced it
		return nil
	}
	return err
}

// awaitFollow polls a follow until it is current or has been failing for followPatience.
func (p *program) awaitFollow(ctx context.Context, f api.Follow, timeout time.Duration) (api.Follow, error) {
	start, unchecked, lastCheck := time.Now(), f.State == api.FollowResolving, f.LastCheck
	lastGood, live := start, p.Live()
	defer live.Clear()
	for retry := backoff.New(50*time.Millisecond, time.Second); ; {
		unchecked = unchecked && f.LastCheck.Equal(lastCheck)
		if unchecked || f.State != api.FollowFailing {
			lastGood = time.Now()
		}
		switch {
		case !unchecked && f.State == api.FollowCurrent, time.Since(lastGood) >= followPatience:
			return f, nil
		case timeout > 0 && time.Since(start) >= timeout:
			message := fmt.Sprintf("%s is still %s after %s; the follow continues in the background", f.Name, f.State, timeout)
			if f.LastError != "" {
				message += ": " + show.Sentence(f.LastError)
			}
			return f, &waitTimeoutError{message}
		}
		live.Set(fmt.Sprintf("waiting for %s, which is %s (%s)", show.Name(f.Name), show.Name(string(f.State)), time.Since(start).Truncate(time.Second)),
			followObstacles(f))
		if !retry.Wait(ctx) {
			return f, ctx.Err()
		}
		var err error
		if f, err = p.cluster.Follow(ctx, f.Name); err != nil {
			return f, err
		}
	}
}

// followObstacles says what keeps a follow from being current, as far as that is known.
func followObstacles(f api.Follow) (lines []string) {
	if w := f.Waiting; w != nil {
		lines = append(lines, fmt.Sprintf("%s has %d of %d copies", w.Cid, w.Copies, w.Needed))
	}
	if f.LastError != "" {
		lines = append(lines, show.Sentence(f.LastError))
	}
	return lines
}

func followLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "ls",
		Usage:     "List the followed names, with the age of what is pinned, the last check and the last error",
		ArgsUsage: "[/ipns/NAME]",
		Description: "With a name, also lists its versions and its IPNS record. The age is the time since the cluster first saw the newest " +
			"complete version.\n\nExample:\n  cluster-ctl follow ls /ipns/docs.example.org",
		Flags: []cli.Flag{allNamespacesFlag("list those of all namespaces; needs the scope admin")},
		Action: func(c *cli.Context) error {
			all, err := p.applyAllNamespaces(c)
			if err != nil {
				return err
			}
			if all && c.Args().Present() {
				return usagef("--all-namespaces lists every follow; omit the name, or use --namespace")
			}
			listing := show.Follows(time.Now(), all || c.String("namespace") == api.AllNamespaces)
			if !c.Args().Present() {
				return show.List(&p.Screen, p.cluster.Follows(c.Context), listing)
			}
			name, err := followArg(c)
			if err != nil {
				return err
			}
			f, err := p.cluster.Follow(c.Context, name)
			if p.CSV {
				return printSlice(&p.Screen, []api.Follow{f}, err, listing)
			}
			return printResult(&p.Screen, f, err, show.Follow(time.Now()))
		},
	})
}

func followCheckCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "check",
		Usage:       "Resolve a followed name now",
		ArgsUsage:   "/ipns/NAME",
		Description: "The exit code is 1 if the follow is failing.\n\nExample:\n  cluster-ctl follow check /ipns/docs.example.org --wait",
		Flags:       followWaitFlags(),
		Action: func(c *cli.Context) error {
			name, err := followArg(c)
			if err != nil {
				return err
			}
			checked, err := p.checkFollow(c, name)
			if err != nil {
				return err
			}
			return p.finishFollow(c, checked, true)
		},
	}
}

// checkFollow requests a check. With --wait, it retries while the cluster's rate limit refuses that.
func (p *program) checkFollow(c *cli.Context, name string) (api.Follow, error) {
	waits := c.Bool("wait") || c.IsSet("wait-timeout")
	deadline := time.Now().Add(min(cmp.Or(c.Duration("wait-timeout"), followPatience), followPatience))
	for retry := backoff.New(100*time.Millisecond, time.Second); ; {
		f, err := p.cluster.CheckFollow(c.Context, name)
		if !waits || api.CodeOf(err) != api.CodeRateLimited || time.Now().After(deadline) || !retry.Wait(c.Context) {
			return f, err
		}
	}
}

func followRmCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:        "rm",
		Usage:       "Stop following a name, and unpin its versions",
		ArgsUsage:   "/ipns/NAME",
		Description: "Your own pins of the same CIDs stay.\n\nExample:\n  cluster-ctl follow rm /ipns/docs.example.org --keep-pins",
		Flags:       []cli.Flag{&cli.BoolFlag{Name: "keep-pins", Usage: "leave the versions pinned"}},
		Action: func(c *cli.Context) error {
			name, err := followArg(c)
			if err != nil {
				return err
			}
			err = p.cluster.RemoveFollow(c.Context, name, c.Bool("keep-pins"))
			return printResult(&p.Screen, map[string]string{"removed": name}, err, func(w io.Writer, _ map[string]string) {
				fmt.Fprintf(w, "no longer following %s\n", name)
			})
		},
	}
}
