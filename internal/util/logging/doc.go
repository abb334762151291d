// Package logging builds a peer's loggers.
package logging
