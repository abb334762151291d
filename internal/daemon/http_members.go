package daemon

import (
	"encoding/json"
	"net/http"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// answerForMembers serves kuborpc.MembersHeader in front of a node's RPC API. If the members all deny having the block,
// or this peer has it, the node's own answer is that of the cluster.
func answerForMembers(node http.Handler, local func(*http.Request, cid.Cid) bool, members func() contract.Reading) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(kuborpc.MembersHeader) == "" || r.Method != http.MethodPost || r.URL.Path != kuborpc.Root+"/block/stat" {
			node.ServeHTTP(w, r)
			return
		}
		id, err := cid.Decode(r.URL.Query().Get("arg"))
		if err != nil || local(r, id) {
			node.ServeHTTP(w, r)
			return
		}
		for _, err := range members()(r.Context(), []cid.Cid{id}) {
			if api.CodeOf(err) == api.CodeNotFound {
				break
			}
			w.Header().Set("Content-Type", "application/json")
			answer := map[string]string{"Key": id.String()} // without the size, which the node may be denied to tell
			if err != nil {                                 // the caller reads the cause from the text, so that of a member is left out
				w.WriteHeader(http.StatusInternalServerError)
				answer = map[string]string{"Type": "error", "Message": "a member that may have the block does not answer"}
			}
			_ = json.NewEncoder(w).Encode(answer) // the caller has gone
			return
		}
		node.ServeHTTP(w, r)
	})
}

// proxiedNode returns the node's RPC API as the proxy serves it.
func (d *Daemon) proxiedNode() http.Handler {
	local := func(r *http.Request, id cid.Cid) bool {
		_, err := d.node.LocalBlock(r.Context(), id)
		return err == nil
	}
	return answerForMembers(d.readCache.Handler(d.node.RPC()), local, d.ReadMembers)
}
