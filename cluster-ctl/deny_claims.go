package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

const (
	// maxSearchProblems is the number of unreadable pins that a search names.
	maxSearchProblems = 10
	// searchNoteInterval is how often a terminal shows the progress of a search.
	searchNoteInterval = 10 * time.Second
)

func denyClaimsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "claims",
		Usage:     "List the pins that contain a CID, URL or path, in all namespaces",
		ArgsUsage: "ADDRESS",
		Description: "Lists the pins of the content itself and of the directories in ADDRESS, whether it is denied or not. With --search, it then " +
			"searches all other pins, also those in a trash, and says whether it could read them all.\n\nExample:\n  cluster-ctl deny claims --search CID",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "search", Usage: "also search inside all other pins, which takes long in a large cluster"},
			&cli.StringFlag{Name: "after", Usage: "continue an incomplete search after the pin `CID`"},
			&cli.BoolFlag{Name: "strict", Usage: "search, and fail unless all pins could be searched"},
		},
		Action: withAddress(p.listClaims),
	})
}

func (p *program) listClaims(c *cli.Context, address reported.Address) (err error) {
	search := claimSearch{p: p, quick: !c.Bool("search") && !c.Bool("strict") && !c.IsSet("after")}
	if c.IsSet("after") {
		if search.last.After, err = parseCid(c.String("after")); err != nil {
			return err
		}
	}
	if search.target, err = p.denyTarget(c, address); err != nil {
		return err
	}
	if owners := search.target.Owners; len(owners) > 0 {
		p.Notef("the reported name or link belongs to %s", show.Name(strings.Join(owners, ", ")))
	}
	err = show.List(&p.Screen, search.claims(c.Context), show.ClaimantListing())
	if err == nil && c.Bool("strict") && !search.complete() {
		return api.Errorf(api.CodeUnavailable, "%s", search.summary())
	}
	if search.begun {
		p.Notef("%s", search.summary())
	} else if err == nil && (p.Width() > 0 || !givenCid(c, address)) {
		p.Notef("other pins may contain it; to find them, add --search")
	}
	return err
}

// claimSearch finds the claims that keep the content of a target.
type claimSearch struct {
	p      *program
	target api.DenyTarget
	quick  bool          // list only what needs no search
	limit  time.Duration // of the search; 0 means none

	begun bool
	last  api.ClaimSearch
}

func (s *claimSearch) claims(ctx context.Context) iter.Seq2[api.Claimant, error] {
	return func(yield func(api.Claimant, error) bool) {
		direct, err := s.p.cluster.Claimants(ctx, s.target.Cid)
		for _, claim := range slices.Concat(direct.Claims, s.target.Parents) {
			if !yield(claim, nil) {
				return
			}
		}
		if err == nil && !s.quick {
			err = s.search(ctx, yield)
		}
		if api.CodeOf(err) == api.CodeUnsupported && s.begun {
			s.p.Notef("cannot search inside pins: %v", err)
		} else if err != nil {
			yield(api.Claimant{}, err)
		}
	}
}

func (s *claimSearch) search(ctx context.Context, yield func(api.Claimant, error) bool) error {
	if s.begun = true; s.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.limit)
		defer cancel()
	}
	noted := time.Now()
	for report, err := range s.p.cluster.SearchClaims(ctx, s.target.Cid, s.last.After) {
		if err != nil && s.limit > 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			break
		} else if err != nil {
			return err
		}
		for _, claim := range report.Claims {
			if !s.isParent(claim) && !yield(claim, nil) {
				return nil
			}
		}
		if s.last = report; report.Problem != "" && report.Failed <= maxSearchProblems {
			s.p.Notef("cannot search %s", show.Name(report.Problem))
		}
		if s.p.Terminal && time.Since(noted) >= searchNoteInterval {
			noted = time.Now()
			s.p.Notef("pins searched so far: %d", report.Searched)
		}
	}
	return nil
}

func (s *claimSearch) isParent(c api.Claimant) bool {
	return slices.ContainsFunc(s.target.Parents, func(p api.Claimant) bool {
		return p.Cid == c.Cid && p.Namespace == c.Namespace && p.Key == c.Key && p.InTrash == c.InTrash
	})
}

func (s *claimSearch) complete() bool { return s.last.Done && s.last.Failed == 0 }

func (s *claimSearch) summary() string {
	counts := fmt.Sprintf("pins searched: %d", s.last.Searched-s.last.Failed)
	if s.last.Partial > 0 {
		counts += fmt.Sprintf("; not fully stored, and so searched only in part: %d", s.last.Partial)
	}
	if s.complete() {
		return "the search is complete; " + counts
	}
	if s.last.Failed > 0 {
		counts += fmt.Sprintf("; unreadable: %d (see 'cluster-ctl health check')", s.last.Failed)
	}
	after := "--search "
	if s.last.After.Defined() {
		after = fmt.Sprintf("--after %s ", s.last.After)
	}
	return fmt.Sprintf("the search is incomplete; %s; to continue, run: cluster-ctl deny claims %s%s", counts, after, s.target.Cid)
}
