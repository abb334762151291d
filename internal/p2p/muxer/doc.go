// Package muxer carries the streams of a connection between hosts that may be very busy.
package muxer
