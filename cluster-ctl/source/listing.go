package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const (
	// pageSize is the largest limit that the Pinning Service API allows, and defaultPageSize its
	// default. A service is assumed to return at least the default if it has that many.
	pageSize        = 1000
	defaultPageSize = 10
	// largePageSize is tried if a service does not sort its results. IPFS Cluster has no maximum.
	largePageSize = 20_000
)

var (
	errStopped    = errors.New("stopped by the caller")
	errNoFilter   = errors.New("the service does not filter by creation time")
	errOneInstant = errors.New("the API cannot page within one instant")
)

// listing reads all pins that match a status filter.
//
// The API pages by creation time, newest first, and services get every part of that wrong: the
// order, the count, the limit, and whether the bounds are inclusive. So a listing first follows
// the specification. Unless the service's count confirms the result, it then splits the time axis
// until every window fits a page, which depends on neither order nor count.
type listing struct {
	service
	status string
	yield  func(request) bool

	limit   int
	seen    map[string]bool
	longest int // length of the longest page so far; a shorter page cannot have been truncated
	total   int // the largest count that the service reported above its page's length; 0 if it may only count each page
}

// window is a span of creation times. It includes from and excludes to; nil is unbounded.
type window struct{ from, to *time.Time }

func (l *listing) run(ctx context.Context) error {
	// Request a single pin: a count above 1 shows that the service reports the total, not the page's length.
	if _, _, err := l.fetch(ctx, window{}, 1); err != nil {
		return err
	}
	orderly, err := l.walk(ctx)
	if err != nil || len(l.seen) == l.total && (orderly || l.total%pageSize != 0) { // a count that is a multiple of pageSize may be a cap, not the total
		return err
	}
	if len(l.seen) > l.total {
		l.total = 0
	}
	if !orderly {
		if err := l.raiseLimit(ctx); err != nil {
			return err
		}
	}
	err = l.bisect(ctx)
	switch {
	case errors.Is(err, errNoFilter) && (orderly || l.longest < defaultPageSize):
		err = nil // bisect needs time filters, which the service lacks; trust what walk found
	case err != nil && !errors.Is(err, errNoFilter) && !errors.Is(err, errOneInstant):
		return err
	}
	if len(l.seen) < l.total {
		return errors.Join(fmt.Errorf("the service reports %d pins but lists only %d", l.total, len(l.seen)), err)
	}
	if err != nil && (l.total == 0 || len(l.seen) == l.longest && l.total%pageSize == 0) {
		return fmt.Errorf("the service lists %d pins and may have more: %w", len(l.seen), err)
	}
	return nil
}

// fetch reads one page and yields the pins that are new.
func (l *listing) fetch(ctx context.Context, w window, limit int) (p page, fresh int, err error) {
	query := url.Values{"status": {l.status}, "limit": {strconv.Itoa(limit)}}
	if w.from != nil {
		query.Set("after", w.from.Add(-time.Millisecond).UTC().Format(time.RFC3339Nano))
	}
	if w.to != nil {
		query.Set("before", w.to.UTC().Format(time.RFC3339Nano))
	}
	if err := l.retry(ctx, transient, func() (err error) { p, err = l.page(ctx, query); return err }); err != nil {
		return p, 0, err
	}
	l.longest = max(l.longest, len(p.Results))
	if p.count() > len(p.Results) {
		l.total = max(l.total, p.count())
	}
	for _, r := range p.Results {
		if key := r.key(); !l.seen[key] {
			l.seen[key] = true
			if fresh++; !l.yield(r) {
				return p, fresh, errStopped
			}
		}
	}
	return p, fresh, nil
}

// walk pages from the newest pin to the oldest, until a page brings nothing new. Creation times may
// be equal across the end of a page, so each page begins within the second in which the last one
// ended. orderly reports that all pages were sorted and that no pins can have been skipped.
func (l *listing) walk(ctx context.Context) (orderly bool, err error) {
	orderly = true
	for w := (window{}); ; {
		p, fresh, err := l.fetch(ctx, w, l.limit)
		if rejected(err) && w.to == nil && l.limit > defaultPageSize {
			l.limit = max(l.limit/10, defaultPageSize)
			continue
		}
		if err != nil || len(p.Results) == 0 {
			return orderly, err
		}
		if !slices.IsSortedFunc(p.Results, func(a, b request) int { return b.Created.Compare(a.Created.Time) }) {
			return false, nil
		}
		oldest := p.Results[len(p.Results)-1].Created.Time
		next := oldest.Truncate(time.Second).Add(time.Second)
		if w.to != nil && !next.Before(*w.to) {
			if fresh == 0 && len(p.Results) < l.longest && p.count() <= len(p.Results) {
				return orderly, nil
			}
			// All pins of the page were created within one second, so continue from its oldest. Other pins with
			// exactly that time may be missed.
			next, orderly = oldest, orderly && len(p.Results) < l.longest
			if !next.Before(*w.to) {
				return orderly, nil
			}
		}
		w.to = &next
	}
}

// raiseLimit raises the page size to largePageSize if the service returns pages that long.
func (l *listing) raiseLimit(ctx context.Context) error {
	if l.longest < pageSize {
		return nil
	}
	_, _, err := l.fetch(ctx, window{}, largePageSize)
	if l.longest > pageSize {
		l.limit = largePageSize
	}
	if rejected(err) {
		return nil
	}
	return err
}

// bisect lists pins by time window, splitting each window whose page may be truncated. It continues
// past a window that cannot be split, and returns an error for it.
func (l *listing) bisect(ctx context.Context) (incomplete error) {
	for todo := []window{{}}; len(todo) > 0; {
		w := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		p, _, err := l.fetch(ctx, w, l.limit)
		n := len(p.Results)
		switch {
		case rejected(err), slices.ContainsFunc(p.Results, w.excludes):
			return errNoFilter
		case err != nil:
			return err
		case n == 0, n < l.longest && (p.count() <= n || p.count() == l.total), n < l.limit && l.total > 0 && p.count() == n:
			continue
		}
		if at, ok := w.middle(p.Results); ok {
			todo = append(todo, window{w.from, &at}, window{&at, w.to})
		} else if n >= defaultPageSize || p.count() > n {
			incomplete = cmp.Or(incomplete, fmt.Errorf("%d pins created at %s fill a page, and %w",
				n, p.Results[0].Created.Format(time.RFC3339Nano), errOneInstant))
		}
	}
	return incomplete
}

// excludes reports whether a pin is outside the window by more than rounding explains.
func (w window) excludes(r request) bool {
	return w.from != nil && r.Created.Before(w.from.Add(-2*time.Second)) || w.to != nil && r.Created.After(w.to.Add(2*time.Second))
}

// middle returns a time inside the window that divides its pins. It is a whole second if
// possible, because some services drop fractions.
func (w window) middle(pins []request) (time.Time, bool) {
	for _, unit := range []time.Duration{time.Second, time.Millisecond} {
		var inside []time.Time
		for _, r := range pins {
			for _, at := range []time.Time{r.Created.Truncate(unit), r.Created.Truncate(unit).Add(unit)} {
				if (w.from == nil || at.After(*w.from)) && (w.to == nil || at.Before(*w.to)) {
					inside = append(inside, at)
				}
			}
		}
		if len(inside) > 0 {
			slices.SortFunc(inside, time.Time.Compare)
			return inside[len(inside)/2], true
		}
	}
	return time.Time{}, false
}
