// Package route describes HTTP routes for the generated API references, and reports the matched
// route to metrics middleware.
// It also checks the scope and the namespace parameter of a request.
package route
