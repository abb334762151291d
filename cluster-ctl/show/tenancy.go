package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Namespace writes one line with the usage and settings of a namespace.
func Namespace(w io.Writer, n api.Namespace) {
	settings := labelled(" | Trash: ", trashState(n.Trash)) + labelled(" | Erasure: ", defaultCode(n)) +
		labelled(" | Allowed codes: ", Name(n.ErasureAllowed))
	if n.Name == api.DefaultNamespace {
		fmt.Fprintf(w, "%s | no quota; see 'cluster-ctl usage'%s\n", n.Name, settings)
		return
	}
	line := Name(n.Name) + " | " + usageAndQuota(n.Usage, n.Quota)
	if n.UnpinGuard {
		line += " | Unpin guard: on"
	}
	if n.Suspended() {
		line += " | Suspended since " + utc(n.Suspension.Since) + ": " + cell(n.Suspension.Reason)
	}
	if n.Suspension.SitesOffline {
		settings += " | Sites: offline"
	}
	fmt.Fprintln(w, line+settings)
}

// defaultCode describes the erasure code of a namespace, such as "4+2 from 64 MiB", or returns "".
func defaultCode(n api.Namespace) string {
	if n.Erasure == "" {
		return ""
	}
	return Name(string(n.Erasure)) + " from " + humanize.IBytes(n.ErasureFrom())
}

// NamespaceContent summarizes the pins of a namespace, such as "3 pins, 1.5 GiB".
func NamespaceContent(u api.NamespaceUsage) string {
	return pins(u.Pins) + ", " + humanize.IBytes(u.Bytes)
}

func usageAndQuota(u api.NamespaceUsage, q api.Quota) string {
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	used := func(amount, limit uint64, format func(uint64) string) string {
		if limit == 0 {
			return format(amount)
		}
		return format(amount) + " of " + format(limit)
	}
	line := fmt.Sprintf("Size: %s | Pins: %s | Pending: %s",
		used(u.Bytes, q.MaxBytes, humanize.IBytes), used(u.Pins, q.MaxPins, number), used(u.Pending, q.MaxPending, number))
	if q.MaxRate > 0 {
		line += fmt.Sprintf(" | Max rate: %d/s", q.MaxRate)
	}
	if q.MaxReplication > 0 {
		line += fmt.Sprintf(" | Max replication: %d", q.MaxReplication)
	}
	return line
}

// UsageReport writes the current usage of a namespace, followed by one line per day.
func UsageReport(w io.Writer, r api.UsageReport) {
	fmt.Fprintf(w, "%s | %s\n", Name(r.Namespace), usageAndQuota(r.Usage, r.Quota))
	if r.ReservedBytes > 0 {
		fmt.Fprintf(w, "    unfinished uploads reserve %s; see 'cluster-ctl upload ls'\n", humanize.IBytes(r.ReservedBytes))
	}
	for _, day := range r.Days {
		fmt.Fprintf(w, "    > %s : %d byte-hours (%s for 24 hours)\n", Name(day.Day), day.ByteHours, humanize.IBytes(day.ByteHours/24))
	}
}

// Token writes one line for an API token, without its secret.
func Token(w io.Writer, t api.Token) {
	expires := "never"
	if !t.ExpiresAt.IsZero() {
		expires = utc(t.ExpiresAt)
	}
	if !t.LastUsed.IsZero() {
		expires += ", last used " + utc(t.LastUsed)
	}
	created := utc(t.Created)
	if t.Creator != "" {
		created += " by " + Name(t.Creator)
	}
	// The name is last, so that it cannot imitate the other columns.
	fmt.Fprintf(w, "%s | %s | Scopes: %s | Created: %s | Expires: %s | Name: %s\n",
		Name(t.ID), Name(t.Namespace), t.Scopes, created, expires, cmp.Or(Name(t.Name), "-"))
}

// NewToken writes a token that was just created, with its secret.
func NewToken(w io.Writer, t api.Token) {
	Token(w, t)
	fmt.Fprintf(w, "Store this token now; it cannot be shown again:\n%s\n", Name(t.Secret))
}

// AuditRecord writes one line for a record of the audit log.
func AuditRecord(w io.Writer, r api.AuditRecord) {
	var subject []string
	if r.Cid.Defined() {
		subject = append(subject, r.Cid.String())
	}
	if r.Detail != "" {
		subject = append(subject, cell(r.Detail))
	}
	caller := "-" // the cluster itself, or an anonymous client on the peer's host
	if r.User != "" || r.Token != "" || r.From != "" {
		caller = cell(api.Caller{User: r.User, Token: r.Token, From: r.From}.String())
	}
	fmt.Fprintf(w, "%d | %s | %s | %s | %s | %s\n",
		r.Index, utc(r.Time), Name(r.Namespace), Name(r.Action), cmp.Or(strings.Join(subject, " "), "-"), caller)
}

// cell escapes s like Name, and also quotes it if it contains the column separator "|".
func cell(s string) string {
	if strings.Contains(s, "|") {
		return strconv.Quote(s)
	}
	return Name(s)
}

// namespaceColumn returns the column that --all-namespaces adds.
func namespaceColumn(name string) string {
	return " | Namespace: " + Name(cmp.Or(name, api.DefaultNamespace))
}
