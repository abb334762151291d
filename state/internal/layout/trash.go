package layout

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// InTrash reports whether a claim, which may be nil, is an entry of a trash.
func InTrash(claim *statepb.Claim) bool { return claim.GetTrashed() != nil }

// OnlyInTrash reports whether all claims on a stored pin are entries of a trash.
func OnlyInTrash(pin *statepb.Pin) bool { return trash.Is(string(pin.Namespace)) }

// TrashFromProto converts the record of a trash, which may be nil, to its API form.
func TrashFromProto(in *statepb.Namespace) api.Trash {
	return api.Trash{RetentionSeconds: in.GetTrashSeconds(), Pins: in.GetClaims(), Bytes: in.GetBytes()}
}

func trashedToProto(in *api.Trashed) *statepb.Trashed {
	if in == nil {
		return nil
	}
	return &statepb.Trashed{CreatedMicros: in.Created.UnixMicro(), ExpireAt: Seconds(in.ExpireAt), By: []byte(in.By)}
}

func trashedFromProto(in *statepb.Trashed) *api.Trashed {
	if in == nil {
		return nil
	}
	return &api.Trashed{Created: time.UnixMicro(in.CreatedMicros).UTC(), ExpireAt: timeOf(in.ExpireAt), By: string(in.By)}
}
