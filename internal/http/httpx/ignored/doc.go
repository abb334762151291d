// Package ignored finds the parts of a request that its route does not read. It refuses the request if that could
// lose or expose something, or give a wrong result, and otherwise names them in the warnings of the response.
package ignored
