package trackerseam

import "errors"

// Lookup is the state of the search for providers when a fetch ends without its blocks.
type Lookup struct {
	Finding string // what the latest lookup found; may be empty
	Queued  bool   // no lookup has begun since the last block, because others were ahead of it
}

// lookupError is the error of a fetch together with the state of its search.
type lookupError struct {
	cause  error
	lookup Lookup
}

func (e lookupError) Unwrap() error { return e.cause }

func (e lookupError) Error() string {
	if e.lookup.Finding == "" {
		return e.cause.Error()
	}
	return e.cause.Error() + "; " + e.lookup.Finding
}

// Explain adds l to err, which may be nil, and appends the finding to its message.
func (l Lookup) Explain(err error) error {
	if err == nil || l == (Lookup{}) {
		return err
	}
	return lookupError{err, l}
}

// LookupOf returns what Explain added to err.
func LookupOf(err error) Lookup {
	found, _ := errors.AsType[lookupError](err)
	return found.lookup
}
