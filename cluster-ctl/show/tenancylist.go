package show

import (
	"cmp"
	"strconv"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// NamespaceListing describes namespaces with their usage and quota.
func NamespaceListing() Listing[api.Namespace] {
	used := func(amount, limit func(api.Namespace) uint64, format func(uint64) string) func(api.Namespace) string {
		return func(n api.Namespace) string {
			switch {
			case n.Name == api.DefaultNamespace:
				return ""
			case limit(n) == 0:
				return format(amount(n))
			}
			return format(amount(n)) + " of " + format(limit(n))
		}
	}
	return Listing[api.Namespace]{Text: Namespace, Notes: namespaceNotes, Fields: namespaceFields(), Columns: []Column[api.Namespace]{
		{Name: "NAME", Fit: Wrapped, Cell: func(n api.Namespace) string { return n.Name }},
		{Name: "SIZE", Cell: used(func(n api.Namespace) uint64 { return n.Usage.Bytes },
			func(n api.Namespace) uint64 { return n.Quota.MaxBytes }, humanize.IBytes)},
		{Name: "PINS", Cell: used(func(n api.Namespace) uint64 { return n.Usage.Pins },
			func(n api.Namespace) uint64 { return n.Quota.MaxPins }, comma)},
		{Name: "PENDING", Cell: used(func(n api.Namespace) uint64 { return n.Usage.Pending },
			func(n api.Namespace) uint64 { return n.Quota.MaxPending }, comma)},
	}}
}

func namespaceNotes(n api.Namespace) []string {
	if n.Name == api.DefaultNamespace {
		return []string{"no quota; see 'cluster-ctl usage'" + labelled(", trash ", trashState(n.Trash)) + labelled(", erasure ", defaultCode(n)) +
			labelled(", allowed codes ", Name(n.ErasureAllowed))}
	}
	guard := ""
	if n.UnpinGuard {
		guard = "unpin guard on"
	}
	suspension := labelled("suspended since "+utc(n.Suspension.Since)+": ", Name(n.Suspension.Reason))
	if n.Suspension.SitesOffline {
		suspension = "sites offline, " + suspension
	}
	return []string{joinSet(", ", labelled("max requests per second ", limit(uint64(n.Quota.MaxRate))),
		labelled("max replication ", limit(uint64(n.Quota.MaxReplication))), guard, labelled("trash ", trashState(n.Trash)),
		labelled("erasure ", defaultCode(n)), labelled("allowed codes ", Name(n.ErasureAllowed)), suspension)}
}

func namespaceFields() []Field[api.Namespace] {
	usage := func(n api.Namespace, amount uint64) string {
		if n.Name == api.DefaultNamespace { // not metered
			return ""
		}
		return Number(amount)
	}
	return []Field[api.Namespace]{
		{"name", func(n api.Namespace) string { return n.Name }},
		{"created", func(n api.Namespace) string { return Timestamp(n.Created) }},
		{"bytes", func(n api.Namespace) string { return usage(n, n.Usage.Bytes) }},
		{"pins", func(n api.Namespace) string { return usage(n, n.Usage.Pins) }},
		{"pending", func(n api.Namespace) string { return usage(n, n.Usage.Pending) }},
		{"max_bytes", func(n api.Namespace) string { return limit(n.Quota.MaxBytes) }},
		{"max_pins", func(n api.Namespace) string { return limit(n.Quota.MaxPins) }},
		{"max_pending", func(n api.Namespace) string { return limit(n.Quota.MaxPending) }},
		{"max_rate", func(n api.Namespace) string { return limit(uint64(n.Quota.MaxRate)) }},
		{"max_replication", func(n api.Namespace) string { return limit(uint64(n.Quota.MaxReplication)) }},
		{"unpin_guard", func(n api.Namespace) string { return strconv.FormatBool(n.UnpinGuard) }},
		{"suspended_since", func(n api.Namespace) string { return Timestamp(n.Suspension.Since) }},
		{"suspension_reason", func(n api.Namespace) string { return n.Suspension.Reason }},
		{"trash_seconds", func(n api.Namespace) string { return limit(n.Trash.RetentionSeconds) }},
		{"trash_pins", func(n api.Namespace) string { return Number(n.Trash.Pins) }},
		{"trash_bytes", func(n api.Namespace) string { return Number(n.Trash.Bytes) }},
		{"erasure", func(n api.Namespace) string { return string(n.Erasure) }},
		{"erasure_min_size", func(n api.Namespace) string { return limit(n.ErasureMinSize) }},
		{"erasure_allowed", func(n api.Namespace) string { return n.ErasureAllowed }},
	}
}

// TokenListing describes API tokens, without their secrets.
func TokenListing() Listing[api.Token] {
	id := func(t api.Token) string { return t.ID }
	namespace := func(t api.Token) string { return t.Namespace }
	scopes := func(t api.Token) string { return t.Scopes.String() }
	return Listing[api.Token]{Text: Token, Empty: "no tokens; create one with 'cluster-ctl token create'",
		Columns: []Column[api.Token]{
			{Name: "ID", Cell: id},
			{Name: "NAME", Fit: Wrapped, Cell: func(t api.Token) string { return Name(t.Name) }},
			{Name: "NAMESPACE", Fit: Wrapped, Cell: namespace},
			{Name: "SCOPES", Fit: Wrapped, Cell: scopes},
		},
		Notes: func(t api.Token) []string {
			return []string{"created " + utc(t.Created) + labelled(" by ", Name(t.Creator)) + labelled(", expires ", Timestamp(t.ExpiresAt)) +
				labelled(", last used ", Timestamp(t.LastUsed))}
		},
		Fields: []Field[api.Token]{
			{"id", id},
			{"name", func(t api.Token) string { return t.Name }},
			{"namespace", namespace},
			{"scopes", scopes},
			{"created", func(t api.Token) string { return Timestamp(t.Created) }},
			{"creator", func(t api.Token) string { return t.Creator }},
			{"expires_at", func(t api.Token) string { return Timestamp(t.ExpiresAt) }},
			{"parent", func(t api.Token) string { return t.Parent }},
			{"last_used", func(t api.Token) string { return Timestamp(t.LastUsed) }},
		}}
}

// AuditListing describes the records of the audit log.
func AuditListing() Listing[api.AuditRecord] {
	index := func(r api.AuditRecord) string { return Number(r.Index) }
	namespace := func(r api.AuditRecord) string { return r.Namespace }
	action := func(r api.AuditRecord) string { return r.Action }
	cid := func(r api.AuditRecord) string { return r.Cid.String() }
	return Listing[api.AuditRecord]{Text: AuditRecord, Empty: "no records",
		Columns: []Column[api.AuditRecord]{
			{Name: "INDEX", Cell: index},
			{Name: "TIME (UTC)", Cell: func(r api.AuditRecord) string { return timeOr(r.Time, "") }},
			{Name: "NAMESPACE", Fit: Wrapped, Cell: namespace},
			{Name: "ACTION", Cell: action},
			{Name: "CALLER", Fit: Wrapped, Cell: func(r api.AuditRecord) string {
				return joinSet(" at ", cmp.Or(labelled("token ", r.Token), Name(r.User)), r.From)
			}},
			{Name: "CID", Fit: OwnLine, Cell: cid},
		},
		Notes: func(r api.AuditRecord) []string { return []string{r.Detail} },
		Fields: []Field[api.AuditRecord]{
			{"index", index},
			{"time", func(r api.AuditRecord) string { return Timestamp(r.Time) }},
			{"namespace", namespace},
			{"action", action},
			{"cid", cid},
			{"detail", func(r api.AuditRecord) string { return r.Detail }},
			{"user", func(r api.AuditRecord) string { return r.User }},
			{"token", func(r api.AuditRecord) string { return r.Token }},
			{"from", func(r api.AuditRecord) string { return r.From }},
		}}
}
