package ops

import (
	"fmt"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// maxEventCids limits the cid parameter, because each event is compared with each CID.
const maxEventCids = 100

var (
	eventTypes = param.Type[[]api.EventType]{Kind: route.Names, Parse: api.ParseEventTypes,
		Format: func(types []api.EventType) string { return api.JoinEventTypes(types, ",") }}
	eventCids = param.Type[[]api.Cid]{Kind: route.Cids, Parse: parseEventCids, Format: param.Cids.Format}
	eventID   = param.Type[api.EventID]{Kind: route.Text, Parse: api.ParseEventID, Format: api.EventID.String}
)

func parseEventCids(text string) ([]api.Cid, error) {
	if n := strings.Count(text, ",") + 1; n > maxEventCids {
		return nil, fmt.Errorf("%d CIDs are more than the limit of %d; omit the parameter and filter in the client", n, maxEventCids)
	}
	return param.Cids.Parse(text)
}

// EventParams are the parameters of GET /events.
var EventParams = param.List[api.EventQuery]{
	param.Query("type", eventTypes.Repeatable(), func(r *api.EventQuery) *[]api.EventType { return &r.Types },
		"only these types or groups, such as `pin.pinned,alert`; default: all that the caller may see"),
	param.Query("cid", eventCids.Repeatable(), func(r *api.EventQuery) *[]api.Cid { return &r.Cids },
		fmt.Sprintf("only pin events about these CIDs, at most %d", maxEventCids)),
	param.Query("after", eventID, func(r *api.EventQuery) *api.EventID { return &r.After },
		"start after the event with this ID"),
	param.Query("oldest", param.Bool, func(r *api.EventQuery) *bool { return &r.Oldest },
		"without an event ID, start with the oldest event that is kept").Unused(route.With("after")),
	param.Query("follow", param.Not, func(r *api.EventQuery) *bool { return &r.NoFollow },
		"wait for new events instead of ending after the latest; default: `true`"),
	param.Namespace(func(r *api.EventQuery) *string { return &r.Namespace }),
}
