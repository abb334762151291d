package reported

import (
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// RuleCid returns the CID under which the deny rule of a name is stored: a key itself, or a hash of a domain.
// name has the form of api.ParseIPNSName. The result is permanent.
func RuleCid(name string) api.Cid {
	if key, err := api.DecodeCid(strings.TrimPrefix(name, "/ipns/")); err == nil {
		return key
	}
	hash, _ := multihash.Sum([]byte("holdfast denied name "+name), multihash.SHA2_256, -1) // SHA-256 never fails
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}
