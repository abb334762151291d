package route

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Error codes shared by groups of routes.
var (
	WriteErrors    = []api.Code{api.CodeConflict, api.CodeNoLeader, api.CodeUnknownOutcome}
	AllocateErrors = WithCodes(WriteErrors, api.CodeNotEnoughPeers, api.CodeOverQuota)
	TargetErrors   = WithCodes(WriteErrors, api.CodeNotFound)
)

// WithCodes returns codes and more as a new list.
func WithCodes(codes []api.Code, more ...api.Code) []api.Code { return slices.Concat(codes, more) }
