package join

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Secret is shared by the peers of a deployment. Keys are derived from it; it is never transmitted.
type Secret [32]byte

// NewSecret returns a random Secret.
func NewSecret() Secret {
	var s Secret
	_, _ = rand.Read(s[:]) // never fails
	return s
}

// ParseSecret parses 64 hexadecimal digits.
func ParseSecret(text string) (Secret, error) {
	var s Secret
	raw, err := hex.DecodeString(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")))
	if err != nil || len(raw) != len(s) {
		return s, api.Errorf(api.CodeInvalid,
			"the deployment secret must be 64 hexadecimal digits; generate one with 'cluster-service secret create'")
	}
	copy(s[:], raw)
	return s, nil
}

// String returns the form that ParseSecret accepts.
func (s Secret) String() string { return hex.EncodeToString(s[:]) }

// swarmKey returns the pre-shared key of the cluster swarm.
func (s Secret) swarmKey() []byte { return s.derive("holdfast cluster swarm, version 1") }

// credential returns the deployment's reusable join credential.
func (s Secret) credential() string {
	return hex.EncodeToString(s.derive("holdfast join credential, version 1"))
}

func (s Secret) derive(purpose string) []byte {
	key, err := hkdf.Key(sha256.New, s[:], nil, purpose, 32)
	if err != nil {
		panic("derive a key: " + err.Error()) // cannot happen: the length is fixed
	}
	return key
}
