package sourcegateway

import "errors"

// explained is the error of a fetch together with what the gateways answered.
type explained struct {
	cause    error
	problems string
}

func (e explained) Error() string { return e.cause.Error() + "; " + e.problems }
func (e explained) Unwrap() error { return e.cause }

// Explain appends the problems of the gateways, if there are any, to the message of err, which may be nil.
func Explain(err error, problems string) error {
	if err == nil || problems == "" {
		return err
	}
	return explained{err, problems}
}

// Problems returns what Explain added to err, for a caller that replaces err.
func Problems(err error) string {
	found, _ := errors.AsType[explained](err)
	return found.problems
}
