// Package ignored finds the parts of a request that its route does not read, and names them in the warnings of
// the response. It never changes what a request does.
package ignored
