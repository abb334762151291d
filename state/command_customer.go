package state

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// SuspendNamespaceCommand suspends or resumes a namespace other than the default one. A second suspension
// replaces only the reason. It fails with not_found or invalid.
type SuspendNamespaceCommand struct {
	Name       string
	Suspension api.Suspension // without a reason, the namespace is resumed
	By         api.Caller
	At         time.Time
	RequestID  string // if set, a retry after a success succeeds too
}

// UseAPITokensCommand sets the last use of API tokens. It skips those that do not exist.
type UseAPITokensCommand struct {
	IDs []string
	At  time.Time
}

// Version returns the command version that introduced this command.
func (SuspendNamespaceCommand) Version() uint32 { return api.AdministrationSince }

// Version returns the command version that introduced this command.
func (UseAPITokensCommand) Version() uint32 { return api.AdministrationSince }

// Encode returns the command as stored in the log.
func (c SuspendNamespaceCommand) Encode() []byte {
	op := &statepb.SuspendNamespaceOp{Name: []byte(c.Name), At: c.At.Unix(), By: actor("namespace_resume", c.By),
		Request: requestID(c.RequestID, c.By)}
	if c.Suspension.Reason != "" {
		op.Reason, op.Since, op.By = []byte(c.Suspension.Reason), c.Suspension.Since.Unix(), actor("namespace_suspend", c.By)
	}
	return encode(&statepb.Command{Op: &statepb.Command_SuspendNamespace{SuspendNamespace: op}})
}

// Encode returns the command as stored in the log.
func (c UseAPITokensCommand) Encode() []byte {
	op := &statepb.UseAPITokensOp{At: c.At.Unix()}
	for _, id := range c.IDs {
		op.Ids = append(op.Ids, []byte(id))
	}
	return encode(&statepb.Command{Op: &statepb.Command_UseApiTokens{UseApiTokens: op}})
}

// tokenRequiredVersion returns the lowest command version that can express token.
func tokenRequiredVersion(token *statepb.APIToken) uint32 {
	if token != nil && (len(token.Parent) > 0 || token.LastUsed != nil) {
		return api.AdministrationSince
	}
	return api.NamespacesSince
}
