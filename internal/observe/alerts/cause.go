package alerts

import (
	"errors"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Cause is the part of an error that an alert repeats. An error wraps it to keep its own advice out of the
// alert, or to name a CID.
type Cause struct {
	Detail string
	Cid    api.Cid // optional
}

func (c Cause) Error() string { return c.Detail }

// CauseOf returns the Cause that err wraps, or else one with all of err's message.
func CauseOf(err error) Cause {
	if cause, ok := errors.AsType[Cause](err); ok {
		return cause
	}
	return Cause{Detail: err.Error()}
}
