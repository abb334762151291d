package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// RecordRequest is the wire form of a state.RecordChange. It must not be logged.
type RecordRequest struct {
	Kind, Namespace, Name string
	Expect                uint64
	Remove                bool
	Value                 string
	Secret                []byte
	Limit                 uint32
	Action                string

	Claim       *api.ClaimID `codec:",omitempty"` // the claim to delete with the change
	PinRevision uint64       // of the claim's pin
}

// ChangeRecord writes to the table of records.
var ChangeRecord = operation.Op[RecordRequest, operation.None]{
	Name: "Record.Change", Roles: operation.Members, Since: 11, Scope: route.AnyCredential, Certain: []api.Code{api.CodeConflict, api.CodeOverQuota},
	Summary: "Creates, replaces or removes a record that has the expected revision.",
}
