package main

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

func trashCommand(p *program) *cli.Command {
	return group("trash", "List, restore and purge removed pins", trashLsCommand(p), trashRestoreCommand(p), trashPurgeCommand(p))
}

const trashArgsHelp = "A CID selects all of its entries, and the requestid of a Pinning Service API request only that one. "

func trashFilterFlags(more ...cli.Flag) []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "since", Usage: "only what was unpinned from `TIME` on: a date, a time, or a duration before now such as 1h"},
		&cli.StringFlag{Name: "before", Usage: "only what was unpinned before `TIME`, in the same formats"},
	}, more...)
}

// parseTrashFilter parses the CID arguments and the flags of trashFilterFlags.
func parseTrashFilter(c *cli.Context) (filter api.TrashFilter, err error) {
	for _, text := range c.Args().Slice() {
		text, err := reported.Literal(text)
		if err != nil {
			return filter, usagef("%v", err)
		}
		id, err := ops.ParseTrashID(text)
		if err != nil {
			return filter, usagef("%v", err)
		}
		filter.IDs = append(filter.IDs, id)
	}
	for _, name := range []string{"since", "before"} {
		if c.IsSet(name) && c.String(name) == "" { // as from an unset shell variable; it must not select more
			return filter, usagef("--%s is empty; give a time, or a duration such as 1h", name)
		}
	}
	if filter.Since, err = pastTimeFlag(c, "since"); err != nil {
		return filter, err
	}
	if filter.Before, err = pastTimeFlag(c, "before"); err != nil {
		return filter, err
	}
	if err := filter.Validate(); err != nil {
		return filter, usagef("%v", err)
	}
	return filter, nil
}

func parseTrashSelection(c *cli.Context) (selection api.TrashSelection, err error) {
	if selection.TrashFilter, err = parseTrashFilter(c); err != nil {
		return selection, err
	}
	if selection.All = c.Bool("all"); selection.Validate() != nil {
		return selection, usagef("give either CIDs or --all, or select by time with --since or --before")
	}
	return selection, nil
}

func trashLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "ls",
		Usage:     "List the trash of a namespace, the last unpin first",
		ArgsUsage: "[CID...]",
		Description: trashArgsHelp + "--enc json also shows the options and metadata. Turn the trash on with " +
			"'cluster-ctl namespace update NAME --trash 7d'.\n\nExample:\n  cluster-ctl trash ls --since 1h",
		Flags: trashFilterFlags(&cli.UintFlag{Name: "limit", Usage: "list at most `NUMBER` entries, and say how to get the next ones (0: all)"}),
		Action: func(c *cli.Context) error {
			filter, err := parseTrashFilter(c)
			if err != nil {
				return err
			}
			return p.listTrash(c, filter, int(min(c.Uint("limit"), 1<<30)))
		},
	})
}

func (p *program) listTrash(c *cli.Context, filter api.TrashFilter, limit int) error {
	query := api.TrashQuery{TrashFilter: filter}
	if limit > 0 {
		query.Limit = limit + 1 // one more shows that there is a next page
	}
	var last time.Time
	count := 0
	err := show.List(&p.Screen, func(yield func(api.TrashEntry, error) bool) {
		for entry, err := range p.cluster.Trash(c.Context, query) {
			if count++; err == nil && count == query.Limit || !yield(entry, err) {
				return
			}
			last = entry.Trashed
		}
	}, show.TrashListing("nothing found in the trash; 'cluster-ctl namespace ls' shows whether it is on"))
	if err == nil && limit > 0 && count > limit {
		p.Notef("there are more entries; for the next ones use --before %s", last.UTC().Format(time.RFC3339Nano))
	}
	return err
}

func trashRestoreCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "Pin entries of the trash again, with all their options and metadata",
		ArgsUsage: "[CID...]",
		Description: trashArgsHelp + "An entry that a quota or a deny rule refuses stays in the trash, and the others are restored. " +
			"No quota refuses a version that sync has retired.\n\n" +
			"Examples:\n  cluster-ctl trash restore CID\n  cluster-ctl trash restore --since 1h",
		Flags: trashFilterFlags(&cli.BoolFlag{Name: "all", Usage: "restore every entry"}),
		Action: func(c *cli.Context) error {
			selection, err := parseTrashSelection(c)
			if err != nil {
				return err
			}
			result, err := p.cluster.RestoreTrash(c.Context, selection)
			p.warn(result.Warning)
			return p.printTrashResult("restored", result, err)
		},
	}
}

func trashPurgeCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "purge",
		Usage:     "Remove entries of the trash for good",
		ArgsUsage: "[CID...]",
		Description: trashArgsHelp + "A token needs the scope purge, and read unless --yes is set. The blocks stay on disk until the next GC.\n\n" +
			"Examples:\n  cluster-ctl trash purge CID\n  cluster-ctl trash purge --before 3d",
		Flags: trashFilterFlags(&cli.BoolFlag{Name: "all", Usage: "purge every entry"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "confirm without prompting"}),
		Action: func(c *cli.Context) error {
			selection, err := parseTrashSelection(c)
			if err == nil && !c.Bool("yes") {
				selection.Before, err = p.confirmPurge(c, selection.TrashFilter)
			}
			if err != nil {
				return err
			}
			result, err := p.cluster.PurgeTrash(c.Context, selection)
			return p.printTrashResult("purged", result, err)
		},
	}
}

// confirmPurge asks the user, and returns the time before which the entries that were confirmed were unpinned.
func (p *program) confirmPurge(c *cli.Context, filter api.TrashFilter) (before time.Time, _ error) {
	var count, bytes uint64
	for entry, err := range p.cluster.Trash(c.Context, api.TrashQuery{TrashFilter: filter}) {
		if err != nil {
			return before, err
		}
		if count, bytes = count+1, bytes+entry.Bytes; count == 1 {
			before = entry.Trashed.Add(time.Microsecond)
		}
	}
	warning := fmt.Sprintf("this removes %s from the trash, and cannot be undone", show.TrashContent(count, bytes))
	switch {
	case count == 0:
		return before, api.Errorf(api.CodeNotFound, "nothing in the trash matches; see 'cluster-ctl trash ls'")
	case !p.interactive:
		return before, usagef("%s; add --yes to confirm without a prompt", warning)
	case !p.askToContinue(warning):
		return before, usagef("not confirmed; nothing was purged")
	}
	return before, nil
}

// printTrashResult prints what was done, and returns an error if some entries were refused.
func (p *program) printTrashResult(done string, result api.TrashResult, err error) error {
	err = printResult(&p.Screen, result, err, func(w io.Writer, result api.TrashResult) {
		for _, failure := range result.Failures {
			fmt.Fprintf(w, "%s | not %s | %s\n", show.Name(api.ClaimID{Cid: failure.Cid, Key: failure.Key}.String()), done, show.Name(failure.Error.Message))
		}
		fmt.Fprintf(w, "%s %s\n", done, show.TrashContent(result.Pins, result.Bytes))
	})
	if err != nil || len(result.Failures) == 0 {
		return err
	}
	first := result.Failures[0].Error
	return api.Errorf(first.Code, "%d of %d were not %s; the first: %s", result.Failed, result.Failed+result.Pins, done, first.Message)
}
