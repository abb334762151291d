// Package recorder remembers what an HTTP handler answered, for those who stand around it.
package recorder
