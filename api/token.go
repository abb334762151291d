package api

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Scope is a permission that a token can have. Every route and proxy command requires one.
type Scope string

// The scopes. Metrics, node and admin concern the entire cluster, so only tokens of the default
// namespace can have them.
const (
	ScopeRead    Scope = "read"    // list pins, statuses and usage; read content
	ScopePin     Scope = "pin"     // pin CIDs
	ScopeUnpin   Scope = "unpin"   // unpin CIDs
	ScopeAdd     Scope = "add"     // upload content and pin it
	ScopeMetrics Scope = "metrics" // read metrics and alerts
	ScopeNode    Scope = "node"    // use the peer's IPFS node: MFS, keys, IPNS, the swarm
	ScopeAdmin   Scope = "admin"   // everything, in every namespace
	ScopeWebhook Scope = "webhook" // manage the webhooks for the events that the other scopes show
	ScopeName    Scope = "name"    // manage the namespace's IPNS names
	ScopeToken   Scope = "token"   // manage the namespace's tokens that have no more rights than this one
	ScopePurge   Scope = "purge"   // remove pins from the namespace's trash for good
)

// AllScopes returns every scope. The order defines the bits of Scopes and is stored; only append to it.
func AllScopes() []Scope {
	return []Scope{ScopeRead, ScopePin, ScopeUnpin, ScopeAdd, ScopeMetrics, ScopeNode, ScopeAdmin, ScopeWebhook, ScopeName, ScopeToken, ScopePurge}
}

// Scopes is a set of scopes. Its text form is a comma-separated list, such as "read,pin".
type Scopes uint32

// NewScopes returns the set of the given scopes. It ignores unknown ones.
func NewScopes(scopes ...Scope) (set Scopes) {
	for i, scope := range AllScopes() {
		if slices.Contains(scopes, scope) {
			set |= 1 << i
		}
	}
	return set
}

// ParseScopes parses a comma-separated list of scopes. Errors have code invalid.
func ParseScopes(text string) (set Scopes, err error) {
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		one := NewScopes(Scope(name))
		if one == 0 {
			return 0, Errorf(CodeInvalid, "unknown scope %s; the scopes are %s", quoteShort(name), NewScopes(AllScopes()...))
		}
		set |= one
	}
	return set, nil
}

// Allows reports whether the set contains scope or ScopeAdmin.
func (s Scopes) Allows(scope Scope) bool { return s&NewScopes(scope, ScopeAdmin) != 0 }

// ClusterWide reports whether the set has a scope that reaches beyond one namespace.
func (s Scopes) ClusterWide() bool { return s&NewScopes(ScopeMetrics, ScopeNode, ScopeAdmin) != 0 }

// String returns the scopes as a comma-separated list.
func (s Scopes) String() string {
	var names []string
	for i, scope := range AllScopes() {
		if s&(1<<i) != 0 {
			names = append(names, string(scope))
		}
	}
	return strings.Join(names, ",")
}

// MarshalText returns the result of String.
func (s Scopes) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText calls ParseScopes.
func (s *Scopes) UnmarshalText(text []byte) (err error) {
	*s, err = ParseScopes(string(text))
	return err
}

// TokenPrefix begins the secret of every API token, which has the form hf_ID_SECRET.
const TokenPrefix = "hf_"

// Token is an API token: a replicated credential for one namespace. It is not a join token.
type Token struct {
	ID        string    `json:"id"` // public identifier, shown in logs and used to revoke the token
	Name      string    `json:"name,omitempty"`
	Namespace string    `json:"namespace"`
	Scopes    Scopes    `json:"scopes"`
	Created   time.Time `json:"created"`
	Creator   string    `json:"creator,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"` // absent if the token never expires

	// Parent is the ID of the token that created this one with the scope token. Revoking it revokes this one too.
	Parent string `json:"parent,omitempty" codec:",omitempty"`
	// LastUsed is the start of the last hour in which a peer accepted the token; absent if no use is recorded.
	LastUsed time.Time `json:"last_used,omitzero" codec:",omitempty"`

	// Secret is the credential. It is returned once, when the token is created, and is never stored.
	Secret string `json:"secret,omitempty"`
}

const (
	maxTokenID   = 64
	maxTokenName = 255
)

// MaxDelegatedTokens is the number of tokens with a Parent that a namespace may have.
const MaxDelegatedTokens = 100

// Covers reports whether t has every right of other: the same namespace, all its scopes, and no earlier expiry.
func (t Token) Covers(other Token) bool {
	return t.Namespace == other.Namespace && other.Scopes&^t.Scopes == 0 &&
		(t.ExpiresAt.IsZero() || !other.ExpiresAt.IsZero() && !other.ExpiresAt.After(t.ExpiresAt))
}

// ValidateTokenID checks the form of a token's ID. Errors have code invalid. They do not quote id,
// which may be a secret given by mistake.
func ValidateTokenID(id string) error {
	if strings.HasPrefix(id, TokenPrefix) {
		return Errorf(CodeInvalid, "expected the ID of a token, not the token; in %sID_SECRET it is the part between the underscores", TokenPrefix)
	}
	valid := id != "" && len(id) <= maxTokenID
	for _, c := range []byte(id) {
		valid = valid && (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9')
	}
	if !valid {
		return Errorf(CodeInvalid, "invalid token ID; use one that 'cluster-ctl token ls' shows")
	}
	return nil
}

// ValidateNew checks the namespace, scopes, name and expiry of a token that is to be created at the
// time now. Errors have code invalid.
func (t Token) ValidateNew(now time.Time) error {
	switch {
	case t.Namespace == "":
		return Errorf(CodeInvalid, "a token needs a namespace; name one, or %s for the default namespace", DefaultNamespace)
	case t.Scopes == 0:
		return Errorf(CodeInvalid, "a token needs at least one scope; the scopes are %s", NewScopes(AllScopes()...))
	case t.Scopes.ClusterWide() && t.Namespace != DefaultNamespace:
		return Errorf(CodeInvalid, "the scopes metrics, node and admin concern the entire cluster, so only tokens of the namespace %s "+
			"can have them", DefaultNamespace)
	case len(t.Name) > maxTokenName || !utf8.ValidString(t.Name):
		return Errorf(CodeInvalid, "the name of a token must be valid UTF-8 of at most %d bytes", maxTokenName)
	case !t.ExpiresAt.IsZero() && !t.ExpiresAt.After(now):
		return Errorf(CodeInvalid, "the token's expiry, %s, is in the past; choose a later time", t.ExpiresAt.UTC().Format(time.RFC3339))
	}
	return ValidateNamespace(t.Namespace)
}

// StoredToken is a Token as the cluster stores it. Secret is always empty.
type StoredToken struct {
	Token
	Hash [32]byte // SHA-256 of the secret

	// Upload is set if the token is the secret of an upload URL. It then works once, and only in that URL.
	Upload *UploadGrant `codec:",omitempty"`
}

// UploadGrant holds the limit and options fixed for an upload URL, which allows one anonymous add.
type UploadGrant struct {
	MaxBytes uint64 // size limit of the upload in bytes; 0 means none
	Query    string // parameters of the add, as a query string
	Parent   string // ID of the token that created the URL, whose revocation ends it; empty for a user
}
