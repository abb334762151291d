// Package retryafter parses the HTTP header Retry-After.
package retryafter
