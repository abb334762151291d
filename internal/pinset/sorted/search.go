package sorted

import (
	"context"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// defaultSearchLimit is how many pins one page of a search may skip. No index finds substrings.
const defaultSearchLimit = 50_000

// fold returns the form in which names are compared: without case, and with accents composed, because
// macOS decomposes them in file names.
func fold(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.ToLower(text)
	}
	return norm.NFC.String(cases.Fold().String(norm.NFD.String(text)))
}

// searched yields the positions by time of pins, and marks those that do not match q.Search as skipped.
func (l Lister) searched(q api.SortQuery, pins iter.Seq2[api.Pin, error]) iter.Seq2[position, error] {
	sought := fold(q.Search)
	matches := func(o api.PinOptions) bool { return sought == "" || strings.Contains(fold(filename.Title(o)), sought) }
	return func(yield func(position, error) bool) {
		for pin, err := range pins {
			p := timePosition(pin)
			p.skipped = !matches(pin.PinOptions)
			if err == nil && p.skipped && pin.Claimed && q.Filter.Namespace == api.AllNamespaces { // each has its own name
				var claims []api.Claim
				claims, err = l.Pinset.ClaimsOn(pin.Cid.Cid)
				p.skipped = !slices.ContainsFunc(claims, func(c api.Claim) bool { return c.Trashed == nil && matches(c.Options) })
			}
			if !yield(p, err) {
				return
			}
		}
	}
}

// narrowed returns the candidates in CID order that meet the conditions which their source could not check.
func (l Lister) narrowed(ctx context.Context, q api.SortQuery, all iter.Seq2[position, error]) iter.Seq2[position, error] {
	if q.Search != "" && q.Order.BySize() {
		all = among(all, l.searched(q, l.Pinset.Select(ctx, q.Filter)))
	}
	if q.Status != 0 {
		statuses := l.Cluster.StatusAll(ctx, api.StatusQuery{Pins: q.Filter, Filter: q.Status})
		all = among(all, positions(statuses, func(info api.GlobalPinInfo) position { return position{cid: info.Cid} }))
	}
	return all
}
