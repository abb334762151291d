// Package recorder records the status and size of HTTP responses, for logging and metrics middleware.
package recorder
