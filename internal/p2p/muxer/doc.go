// Package muxer configures the yamux stream multiplexer for hosts that may be overloaded.
package muxer
