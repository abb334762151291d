package remote

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/holdfast-ipfs/holdfast/node/ipnsrecord"
)

// lastRecordTimeout bounds the search for a name's last record.
const lastRecordTimeout = 15 * time.Second

// continueSequence makes a name/publish request supersede the newest record that the node finds. Kubo
// continues its own last record, and resolvers ignore the result if another node has published since.
func (p proxy) continueSequence(r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), lastRecordTimeout)
	defer cancel()
	query := r.URL.Query()
	var list struct{ Keys []struct{ Name, ID string } }
	if query.Has("sequence") || p.call(ctx, "key/list", nil, nil, &list) != nil {
		return // the command reports a failure of the node
	}
	wanted := cmp.Or(query.Get("key"), query.Get("k"), "self")
	for _, key := range list.Keys {
		if key.Name != wanted && key.ID != wanted {
			continue
		}
		data, _ := p.nameRecord(ctx, "/ipns/"+key.ID) // a new name has none, which fails verification
		if last, err := ipnsrecord.Verify("/ipns/"+key.ID, data); err == nil {
			query.Set("sequence", strconv.FormatUint(last.Sequence+1, 10))
			r.URL.RawQuery = query.Encode()
		}
	}
}
