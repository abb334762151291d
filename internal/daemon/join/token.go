package join

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// TokenPrefix identifies a join token and its version.
const TokenPrefix = "holdfast1."

// Token is a join token: what one new peer needs to reach a cluster and be admitted to it.
type Token struct {
	ClusterID  string         `json:"cluster"`
	Secret     string         `json:"secret"`     // hex of the swarm's pre-shared key
	Credential string         `json:"credential"` // single use; the cluster keeps its hash
	Expires    time.Time      `json:"expires"`
	Members    []datadir.Seed `json:"members"` // the members to contact
}

// newToken returns a token and the hash of its credential. That ends with the secret's fingerprint, so a
// rotation invalidates it.
func newToken(info datadir.ClusterInfo, members []api.Member, expires time.Time) (Token, [32]byte) {
	var credential [24]byte
	_, _ = rand.Read(credential[:]) // never fails
	token := Token{ClusterID: info.ID, Secret: hex.EncodeToString(info.Secret),
		Credential: hex.EncodeToString(credential[:]) + Fingerprint(info.Secret), Expires: expires.UTC().Truncate(time.Second)}
	for _, m := range members {
		token.Members = append(token.Members, datadir.NewSeed(m))
	}
	return token, sha256.Sum256([]byte(token.Credential))
}

// String returns the text for `cluster-service join`.
func (t Token) String() string {
	data, err := json.Marshal(t)
	if err != nil {
		return "" // cannot happen: only strings and a time
	}
	return TokenPrefix + base64.RawURLEncoding.EncodeToString(data)
}

// Local reports whether all addresses in the token are loopback addresses.
func (t Token) Local() bool {
	for _, member := range t.Members {
		for _, text := range member.Addresses {
			if addr, err := multiaddr.NewMultiaddr(text); err != nil || !manet.IsIPLoopback(addr) {
				return false
			}
		}
	}
	return true
}

// ParseToken parses a join token. It fails if the token has expired by this machine's clock.
func ParseToken(text string) (Token, error) {
	body, ok := strings.CutPrefix(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")), TokenPrefix)
	if !ok {
		return Token{}, api.Errorf(api.CodeInvalid, "not a join token (it must start with %q); "+
			"create one with 'cluster-service token create' on a cluster member", TokenPrefix)
	}
	var token Token
	data, err := base64.RawURLEncoding.DecodeString(body)
	if err == nil {
		err = json.Unmarshal(data, &token)
	}
	if err != nil {
		return Token{}, api.Errorf(api.CodeInvalid, "the join token is corrupt; was it copied completely? (%w)", err)
	}
	if time.Now().After(token.Expires) {
		return Token{}, api.Errorf(api.CodeInvalid, "the join token expired at %s; create a new one with 'cluster-service token create'",
			token.Expires.Format(time.RFC3339))
	}
	return token, nil
}
