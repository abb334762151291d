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

// TokenPrefix tells a join token from other text, and its version.
const TokenPrefix = "holdfast1."

// Token is what a new peer needs to be admitted, once.
type Token struct {
	ClusterID  string         `json:"cluster"`
	Secret     string         `json:"secret"`     // hex of the swarm's pre-shared key
	Credential string         `json:"credential"` // single use; the cluster keeps its hash
	Expires    time.Time      `json:"expires"`
	Members    []datadir.Seed `json:"members"` // whom to ask
}

// newToken makes a token and the hash that the cluster shall remember.
func newToken(info datadir.ClusterInfo, members []api.Member, expires time.Time) (Token, [32]byte) {
	var credential [32]byte
	_, _ = rand.Read(credential[:]) // never fails (crypto/rand)
	token := Token{ClusterID: info.ID, Secret: hex.EncodeToString(info.Secret),
		Credential: hex.EncodeToString(credential[:]), Expires: expires.UTC().Truncate(time.Second)}
	for _, m := range members {
		token.Members = append(token.Members, datadir.NewSeed(m))
	}
	return token, sha256.Sum256([]byte(token.Credential))
}

// String is the text that is given to `cluster-service join`.
func (t Token) String() string {
	data, err := json.Marshal(t)
	if err != nil {
		return "" // cannot happen: only strings and a time
	}
	return TokenPrefix + base64.RawURLEncoding.EncodeToString(data)
}

// Local says that only peers of the same machine reach the members that it names.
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

// ParseToken reads a token; the error says what is wrong with it.
func ParseToken(text string) (Token, error) {
	body, ok := strings.CutPrefix(strings.TrimSpace(text), TokenPrefix)
	if !ok {
		return Token{}, api.Errorf(api.CodeInvalid, "this is not a join token (they begin with %q); make one with 'cluster-service token create' on a peer of the cluster", TokenPrefix)
	}
	var token Token
	data, err := base64.RawURLEncoding.DecodeString(body)
	if err == nil {
		err = json.Unmarshal(data, &token)
	}
	if err != nil {
		return Token{}, api.Errorf(api.CodeInvalid, "the join token is damaged; was it copied whole? (%w)", err)
	}
	if time.Now().After(token.Expires) {
		return Token{}, api.Errorf(api.CodeInvalid, "the join token expired at %s; make a new one with 'cluster-service token create'", token.Expires.Format(time.RFC3339))
	}
	return token, nil
}
