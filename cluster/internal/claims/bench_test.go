package claims

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// BenchmarkSharedWrite changes one of 2,000 claims on a CID: the leader reads the claims and derives the
// pin, the state machine applies the command, and a holder's tracker reads the claims again.
func BenchmarkSharedWrite(b *testing.B) {
	for _, namespaces := range []int{20, 2000} {
		b.Run(fmt.Sprint(namespaces, " namespaces"), func(b *testing.B) {
			check := func(err error) {
				if b.Helper(); err != nil {
					b.Fatal(err)
				}
			}
			pinset, err := state.Open(vfs.NewMem(), "state")
			check(err)
			defer pinset.Close()
			apply := func(command []byte) {
				results, err := pinset.Apply(pinset.Applied()+1, [][]byte{command})
				if check(err); results[0].(*state.Result).Err != nil {
					b.Fatal(results[0].(*state.Result).Err)
				}
			}
			id, now := api.NewCid(cid.MustParse("bafkqaaa")), time.Unix(1e9, 0)
			write := func(put []api.Claim) {
				set, err := Read(pinset, id)
				check(err)
				apply(set.Change(put, nil, nil, now).Encode())
				_, err = pinset.ClaimsOn(id.Cid)
				check(err)
			}
			apply(state.RaiseVersionCommand{Version: pinset.Known()}.Encode())
			all := make([]api.Claim, 2000)
			for n := range all {
				all[n] = api.Claim{Namespace: fmt.Sprint("customer-", n%namespaces), ID: api.ClaimID{Cid: id, Key: fmt.Sprint(n)},
					Created: now.Add(time.Duration(n) * time.Second), Bytes: 1,
					Options: api.PinOptions{Name: "file", Mode: api.ModeRecursive, ReplicationFactorMin: -1, ReplicationFactorMax: -1}}
				if n < namespaces {
					apply(state.PutNamespaceCommand{Name: all[n].Namespace, Mode: state.PutCreate, At: now}.Encode())
				}
			}
			write(all)
			b.ReportAllocs()
			for b.Loop() {
				all[1000].Bytes++
				write(all[1000:1001])
			}
		})
	}
}
