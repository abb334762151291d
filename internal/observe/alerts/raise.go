package alerts

import (
	"cmp"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// Raise completes a condition that has a Name and a Detail, and returns it as a list of one. Remedy
// defaults to the catalog's, and Message joins the two. A condition that repeats an error with its own
// advice has a Message instead of a Detail, and keeps it.
func Raise(c api.Condition) []api.Condition {
	c.Remedy = cmp.Or(c.Remedy, catalog.Of(c.Name).Remedy)
	if c.Detail == "" {
		c.Detail = c.Message
	} else {
		c.Message = c.Detail + ". " + strings.TrimSuffix(c.Remedy, ".")
	}
	return []api.Condition{c}
}
