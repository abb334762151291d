package join

import (
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// Any text is either rejected as invalid or round-trips.
func FuzzJoinToken(f *testing.F) {
	digest, err := multihash.Sum([]byte("peer"), multihash.SHA2_256, -1)
	if err != nil {
		f.Fatal(err)
	}
	info := datadir.NewClusterInfo()
	for _, expires := range []time.Time{never, {}} {
		token, _ := newToken(info, []api.Member{{ID: peer.ID(digest), Name: "peer0"}}, expires)
		f.Add(token.String())
	}
	for _, body := range []string{"", "null", "{}", `{"expires":"9999-01-01T00:00:00Z"}`, `{"members":7}`, `{"expires":"9999-01-01T00:00:00+23:59","members":[{}]}`} {
		f.Add(TokenPrefix + base64.RawURLEncoding.EncodeToString([]byte(body)))
	}
	f.Add("holdfast2.e30")
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseToken(text)
		if err != nil {
			if api.CodeOf(err) != api.CodeInvalid {
				t.Errorf("%q: %v", text, err)
			}
			return
		}
		retry, err := ParseToken(token.String())
		if err != nil || !retry.Expires.Equal(token.Expires) {
			t.Fatalf("%+v was written as %q and read as %+v: %v", token, token.String(), retry, err)
		}
		retry.Expires = token.Expires
		if !reflect.DeepEqual(retry, token) {
			t.Errorf("%+v became %+v", token, retry)
		}
		for _, m := range token.Members {
			_, _ = m.Member() // must not panic
		}
	})
}

// A token with only loopback addresses is recognized.
func TestLocalToken(t *testing.T) {
	for _, test := range []struct {
		local     bool
		addresses []string
	}{
		{true, []string{"/ip4/127.0.0.1/tcp/9096", "/ip6/::1/tcp/9096"}},
		{false, []string{"/ip4/127.0.0.1/tcp/9096", "/ip4/192.168.1.2/tcp/9096"}},
		{false, []string{"/dns4/peer0/tcp/9096"}},
	} {
		if token := (Token{Members: []datadir.Seed{{Addresses: test.addresses}}}); token.Local() != test.local {
			t.Errorf("%v: local is %v", test.addresses, !test.local)
		}
	}
}

func TestTokenListsFewMembersAndItsIssuer(t *testing.T) {
	var members []api.Member
	for n := 1; n <= 40; n++ {
		members = append(members, api.Member{ID: peer.ID(fmt.Sprint(n))})
		for _, issuer := range members {
			listed := tokenMembers(members, issuer.ID)
			if len(listed) != min(n, maxTokenMembers) || !slices.ContainsFunc(listed, func(m api.Member) bool { return m.ID == issuer.ID }) {
				t.Fatalf("issuer %q among %d members: %v", string(issuer.ID), n, listed)
			}
		}
	}
}
