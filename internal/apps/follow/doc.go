// Package follow pins the targets of IPNS and DNSLink names. A follow is a record in the pinset, and each
// of its versions is a claim with the follow's own key. The leader runs one worker per follow. See
// docs/internals/decisions/follows.md.
package follow
