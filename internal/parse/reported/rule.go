package reported

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The limits of the path in a rule for a directory. A gateway looks up a rule for each segment of a request.
const (
	MaxRuleDepth = 32
	maxRulePath  = 1024 // bytes
)

// ParseRuleName returns the canonical form of a name, or of a directory below one, such as /ipns/shop.example/signin.
// Errors have code invalid.
func ParseRuleName(text string) (string, error) {
	first, below, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(text, "ipns://"), "/ipns/"), "/")
	name, err := api.ParseIPNSName(first)
	segments := strings.FieldsFunc(below, func(r rune) bool { return r == '/' })
	switch {
	case err != nil:
		return api.ParseIPNSName(text) // its error quotes all of text
	case len(segments) > MaxRuleDepth || len(below) > maxRulePath || !utf8.ValidString(below) ||
		slices.Contains(segments, ".") || slices.Contains(segments, ".."):
		return "", api.Errorf(api.CodeInvalid, "the path of a rule must be UTF-8 without . or .., and have at most %d segments and %d bytes; "+
			"deny a directory above it", MaxRuleDepth, maxRulePath)
	}
	return strings.Join(append([]string{name}, segments...), "/"), nil
}

// RuleCid returns the CID under which the deny rule of a name is stored: a key itself, or else a hash of the name.
// name has the form of ParseRuleName. The result is permanent.
func RuleCid(name string) api.Cid {
	if key, err := api.DecodeCid(strings.TrimPrefix(name, "/ipns/")); err == nil && strings.Count(name, "/") <= 2 {
		return key
	}
	hash, _ := multihash.Sum([]byte("holdfast denied name "+name), multihash.SHA2_256, -1) // SHA-256 never fails
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}
