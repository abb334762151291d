package defaultcode

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ParseAllowed reads the codes that a namespace may ask for: a list with commas, "none" or "any". It returns a list
// in its stored form, narrowest code first and without repetitions.
func ParseAllowed(text string) (string, error) {
	if text == api.AnyErasure || text == api.NoErasure {
		return text, nil
	}
	var codes []api.Erasure
	for item := range strings.SplitSeq(text, ",") {
		code, err := api.ParseErasure(item)
		if err != nil {
			return "", api.Errorf(api.CodeInvalid, "%w; separate several codes with commas, or give only none or any", err)
		}
		codes = append(codes, code)
	}
	return join(codes), nil
}

func join(codes []api.Erasure) string {
	slices.SortFunc(codes, func(a, b api.Erasure) int { return cmp.Or(a.Width()-b.Width(), a.Data()-b.Data()) })
	var texts []string
	for _, code := range slices.Compact(codes) {
		texts = append(texts, string(code))
	}
	return strings.Join(texts, ",")
}

// Allowed returns the codes that a namespace may ask for, with its own code, in the form of ParseAllowed.
func Allowed(namespace api.Namespace) string {
	if namespace.ErasureAllowed == "" {
		return api.AnyErasure
	}
	var codes []api.Erasure
	for item := range strings.SplitSeq(namespace.ErasureAllowed+","+string(namespace.Erasure), ",") {
		if code := api.Erasure(item); code.Width() > 0 {
			codes = append(codes, code)
		}
	}
	return cmp.Or(join(codes), api.NoErasure)
}

// Allows reports whether a namespace may ask for a code. It may always ask for none.
func Allows(namespace api.Namespace, code api.Erasure) bool {
	return code == "" || namespace.ErasureAllowed == "" || slices.Contains(strings.Split(Allowed(namespace), ","), string(code))
}
