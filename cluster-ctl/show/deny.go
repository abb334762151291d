package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// DenyRule writes a deny rule on one line.
func DenyRule(w io.Writer, r api.DenyRule) {
	fmt.Fprintf(w, "%s | denied %s%s | %s\n", cmp.Or(Name(r.Name), r.Cid.String()), utc(r.Created), labelled(" by ", Name(r.Creator)), Name(r.Reason))
}

// DenyRuleListing describes the deny rules.
func DenyRuleListing() Listing[api.DenyRule] {
	return Listing[api.DenyRule]{Text: DenyRule, Empty: "no deny rules; add one with 'cluster-ctl deny add'",
		Fields: []Field[api.DenyRule]{
			{"cid", func(r api.DenyRule) string { return r.Cid.String() }},
			{"reason", func(r api.DenyRule) string { return r.Reason }},
			{"created", func(r api.DenyRule) string { return Timestamp(r.Created) }},
			{"creator", func(r api.DenyRule) string { return r.Creator }},
			{"id", func(r api.DenyRule) string { return r.ID }},
		}}
}

// Claimant writes a claim on one line.
func Claimant(w io.Writer, c api.Claimant) {
	fmt.Fprintf(w, "%s | %s | %s | pinned %s%s", Name(c.Namespace), Name(api.ClaimID{Cid: c.Cid, Key: c.Key}.String()), Name(c.Name),
		utc(c.Created), labelled(" by ", Name(c.Creator)))
	if c.Protected {
		fmt.Fprint(w, " | protected")
	}
	if c.InTrash {
		fmt.Fprint(w, " | in the trash")
	}
	if c.Contains {
		fmt.Fprint(w, " | contains it")
	}
	fmt.Fprintln(w)
}

// ClaimantListing describes the claims on a CID.
func ClaimantListing() Listing[api.Claimant] {
	return Listing[api.Claimant]{Text: Claimant, Empty: "found no pin with this content", Live: true,
		Fields: []Field[api.Claimant]{
			{"namespace", func(c api.Claimant) string { return c.Namespace }},
			{"cid", func(c api.Claimant) string { return c.Cid.String() }},
			{"key", func(c api.Claimant) string { return c.Key }},
			{"name", func(c api.Claimant) string { return c.Name }},
			{"protected", func(c api.Claimant) string { return strconv.FormatBool(c.Protected) }},
			{"created", func(c api.Claimant) string { return Timestamp(c.Created) }},
			{"creator", func(c api.Claimant) string { return c.Creator }},
			{"in_trash", func(c api.Claimant) string { return strconv.FormatBool(c.InTrash) }},
		}}
}
