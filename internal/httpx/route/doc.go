// Package route describes HTTP routes for the generated API references, and reports the matched
// route to metrics middleware.
package route
