package dashboard

import (
	"iter"
	"strconv"
	"strings"
)

// pager holds the links below a list. A link is empty if there is no such page.
type pager struct {
	First, Previous, Next string
}

// maxTrail is how many earlier cursors a URL keeps for the link to the previous page.
const maxTrail = 10

// firstCursor stands for the first page in a trail.
const firstCursor = "-"

// cursorPager returns the links of a list whose position is the parameter "after". next is the cursor
// of the next page, or "". Cursors must not contain commas.
func (v *request) cursorPager(next string) pager {
	var p pager
	current, trail := v.query.Get("after"), strings.FieldsFunc(v.query.Get("trail"), func(r rune) bool { return r == ',' })
	if current == "" {
		current, trail = firstCursor, nil
	} else {
		p.First = v.here("after", "", "trail", "")
	}
	if last := len(trail) - 1; last >= 0 {
		if p.Previous = p.First; trail[last] != firstCursor {
			p.Previous = v.here("after", trail[last], "trail", strings.Join(trail[:last], ","))
		}
	}
	if next != "" {
		trail = append(trail[max(0, len(trail)-maxTrail+1):], current)
		p.Next = v.here("after", next, "trail", strings.Join(trail, ","))
	}
	return p
}

// numberedPage returns the part of a list that the parameter "page" selects. It suits short lists,
// because it reads all earlier items.
func numberedPage[T any](v *request, items iter.Seq2[T, error]) ([]T, pager, error) {
	parsed, _ := strconv.ParseUint(v.query.Get("page"), 10, 20) // anything else selects the first or the last page
	number := max(1, int(parsed))
	rows, more, err := collect(items, (number-1)*pageSize, pageSize)
	var p pager
	if number > 1 {
		p.First, p.Previous = v.here("page", ""), v.here("page", strconv.Itoa(number-1))
	}
	if more {
		p.Next = v.here("page", strconv.Itoa(number+1))
	}
	return rows, p, err
}
