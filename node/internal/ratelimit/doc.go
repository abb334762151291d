// Package ratelimit shares out the bytes that a node may fetch in a second.
package ratelimit
