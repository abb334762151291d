// Package meter enforces byte quotas on the leader. It measures each pending claim (a namespace's
// pin request whose size is not known yet), adds the size to the namespace's usage once, and keeps
// the limits of running fetches in line with the bytes that the namespace has left. See
// docs/internals/decisions/namespaces.md.
package meter
