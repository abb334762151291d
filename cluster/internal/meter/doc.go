// Package meter measures the content of pending claims on the leader. It charges each size to its
// namespace once, and keeps the limits of running fetches in line with the bytes that the namespace has
// left. See docs/internals/decisions/namespaces.md.
package meter
