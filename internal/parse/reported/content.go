package reported

import (
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

var (
	detour = regexp.MustCompile(`/[^/?#.][^/?#]*/\.\./([^/?#.])`) // a segment that the next one undoes, before a name
	webURL = regexp.MustCompile(`(?i)h(tt|xx)ps?\[?(:|%3A)`)

	cidWord = regexp.MustCompile(`\b(Qm|baf)[0-9A-Za-z]{44,}\b`)
)

// Readings returns the CIDs or paths that a pasted link can mean, in forms that api.ParsePath accepts. The first
// is the most literal, and a later one is meant only if those before it do not exist. None has fewer segments
// than a valid path that is no URL. Unlike Parse, it takes no host for a site. Errors have code invalid.
func Readings(text string) (readings []string, _ error) {
	id, _, invalid := api.ParsePath(text)
	if invalid == nil {
		readings = []string{text}
	}
	if id.Defined() {
		return readings, nil
	}
	for _, spelling := range variants(detour.ReplaceAllString(text, "/$1"), false) {
		if _, err := api.ParseCid(spelling); err == nil && !strings.Contains(spelling, "..") {
			readings = append(readings, spelling) // it may be a requestid, which stands for less than its CID
			break
		}
		address, err := parse(spelling, false)
		if err != nil || spelling == text && invalid == nil && !strings.ContainsAny(text, "%?#[") {
			continue
		}
		for _, path := range []api.Path{address.Literal, address.Path} {
			if path != "" && !slices.Contains(readings, string(path)) {
				readings = append(readings, string(path))
			}
		}
	}
	if !schemePrefix.MatchString(text) {
		readings = slices.DeleteFunc(readings, func(reading string) bool { return pathDepth(reading) < pathDepth(text) })
	}
	found := len(readings)
	readings = slices.DeleteFunc(readings, func(reading string) bool { return reading != text && dropsCid(withoutWebUICid(text), reading) })
	switch {
	case len(readings) > 0:
		return readings, nil
	case found > 0:
		return nil, api.Errorf(api.CodeInvalid, "the link has another CID in its label, query or fragment; give only the CID or path that you mean")
	case webURL.MatchString(text): // not quoted: it may have a password or a token
		return nil, api.Errorf(api.CodeInvalid, "not a gateway URL with a complete CID or name; expected https://HOST/ipfs/CID or https://CID.ipfs.HOST")
	}
	return nil, invalid
}

// dropsCid reports whether text has a CID whose content reading does not name.
func dropsCid(text, reading string) bool {
	hashes := func(in string) (all []string) {
		for _, word := range cidWord.FindAllString(in, -1) {
			if id, err := api.DecodeCid(word); err == nil {
				all = append(all, string(id.Hash()))
			}
		}
		return all
	}
	kept := hashes(reading)
	return len(kept) > 0 && slices.ContainsFunc(hashes(text), func(hash string) bool { return !slices.Contains(kept, hash) })
}

// Literal returns the first of the Readings, for callers that cannot try several.
func Literal(text string) (string, error) {
	readings, err := Readings(text)
	if err != nil {
		return "", err
	}
	return readings[0], nil
}

// Cid is like api.ParseCid for a pasted link. It refuses one with a path below the CID.
func Cid(text string) (api.Cid, error) {
	literal, err := Literal(text)
	if err != nil {
		return api.Cid{}, err
	}
	return api.ParseCid(literal)
}
