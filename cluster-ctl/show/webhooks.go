package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Webhooks describes a listing of webhooks.
func Webhooks() Listing[api.Webhook] {
	type hook = api.Webhook
	id, namespace := func(h hook) string { return h.ID }, func(h hook) string { return h.Namespace }
	name, url := func(h hook) string { return h.Name }, func(h hook) string { return h.URL }
	state := func(h hook) string { return string(h.Status.State) }
	delivered := func(h hook) string { return Number(h.Status.Delivered) }
	retrying := func(h hook) string { return Number(h.Status.Retrying) }
	abandoned := func(h hook) string { return Number(h.Status.Abandoned) }
	return Listing[hook]{
		Text: writeWebhook,
		Columns: []Column[hook]{{Name: "ID", Cell: id}, {Name: "NAMESPACE", Fit: Wrapped, Cell: namespace}, {Name: "NAME", Fit: Wrapped, Cell: name},
			{Name: "STATE", Cell: state}, {Name: "DELIVERED", Right: true, Cell: delivered}, {Name: "RETRYING", Right: true, Cell: retrying}},
		Notes: func(h hook) []string {
			return append([]string{webhookEvents(h) + " to " + h.URL}, webhookProblems(h)...)
		},
		Empty: "no webhooks; add one with 'cluster-ctl webhook add URL'",
		Fields: []Field[hook]{{Name: "id", Value: id}, {Name: "namespace", Value: namespace}, {Name: "name", Value: name}, {Name: "url", Value: url},
			{Name: "types", Value: func(h hook) string { return api.JoinEventTypes(h.Types, ",") }},
			{Name: "all_namespaces", Value: func(h hook) string { return strconv.FormatBool(h.AllNamespaces) }},
			{Name: "created", Value: func(h hook) string { return Timestamp(h.Created) }},
			{Name: "creator", Value: func(h hook) string { return h.Creator }},
			{Name: "state", Value: state}, {Name: "delivered", Value: delivered}, {Name: "retrying", Value: retrying}, {Name: "abandoned", Value: abandoned},
			{Name: "gaps", Value: func(h hook) string { return Number(h.Status.Gaps) }},
			{Name: "last_success", Value: func(h hook) string { return Timestamp(h.Status.LastSuccess) }},
			{Name: "last_failure", Value: func(h hook) string { return Timestamp(h.Status.LastFailure) }},
			{Name: "last_error", Value: func(h hook) string { return h.Status.LastError }}},
	}
}

func writeWebhook(w io.Writer, h api.Webhook) {
	s := h.Status
	// The name is last, so that it cannot imitate the other columns.
	fmt.Fprintf(w, "%s | %s | %s | %s | Events: %s | Delivered: %d | Retrying: %d | Abandoned: %d | Name: %s\n", Name(h.ID), Name(h.Namespace),
		Name(string(s.State)), cell(h.URL), Sentence(webhookEvents(h)), s.Delivered, s.Retrying, s.Abandoned, cmp.Or(Name(h.Name), "-"))
	for _, problem := range webhookProblems(h) {
		fmt.Fprintf(w, "    > %s\n", Sentence(problem))
	}
}

// webhookEvents names the events of a webhook. It names a group instead of all its types.
func webhookEvents(h api.Webhook) string {
	var names []string
	for _, t := range h.Types {
		name := t.Group()
		if slices.ContainsFunc(api.EventTypes(), func(other api.EventType) bool { return other.Group() == name && !slices.Contains(h.Types, other) }) {
			name = string(t)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if h.AllNamespaces {
		return strings.Join(names, ",") + " of all namespaces"
	}
	return strings.Join(names, ",")
}

// webhookProblems describes what is wrong with a webhook's deliveries.
func webhookProblems(h api.Webhook) (problems []string) {
	s := h.Status
	switch {
	case s.State == api.WebhookDisabled:
		problems = append(problems, fmt.Sprintf("disabled because the endpoint responded with 410 Gone; enable it with 'cluster-ctl webhook retry %s'", h.ID))
	case s.State == api.WebhookFailing || s.Retrying > 0:
		problems = append(problems, fmt.Sprintf("last failure at %s: %s", utc(s.LastFailure), s.LastError))
	}
	if s.Abandoned > 0 {
		problems = append(problems, fmt.Sprintf("messages abandoned after their last retry: %d; see 'cluster-ctl webhook failures %s'", s.Abandoned, h.ID))
	}
	if s.Gaps > 0 {
		problems = append(problems, fmt.Sprintf("gaps: %d; events left the event log before they were sent, last noticed at %s", s.Gaps, utc(s.LastGap)))
	}
	return problems
}

// NewWebhook writes a webhook that was just created, with its secret.
func NewWebhook(w io.Writer, h api.Webhook) {
	fmt.Fprintf(w, "added webhook %s in namespace %s: %s to %s\n", Name(h.ID), Name(h.Namespace), Sentence(webhookEvents(h)), Name(h.URL))
	fmt.Fprintf(w, "Store this signing secret now; it cannot be shown again:\n%s\n", Name(h.Secret))
}

// RetriedWebhook writes the result of a request to retry a webhook's deliveries.
func RetriedWebhook(w io.Writer, h api.Webhook) {
	fmt.Fprintf(w, "webhook %s is %s; failed deliveries to send again: %d\n", Name(h.ID), Name(string(h.Status.State)), h.Status.Retrying)
}

// WebhookAttempt writes the result of a test message, if it was delivered.
func WebhookAttempt(w io.Writer, a api.WebhookAttempt) {
	if a.Delivered {
		fmt.Fprintf(w, "delivered %s: status %d after %d ms\n", Name(a.ID), a.Status, a.Milliseconds)
	}
}

// WebhookFailures describes a listing of failed deliveries.
func WebhookFailures() Listing[api.WebhookFailure] {
	type failure = api.WebhookFailure
	id, kind := func(f failure) string { return f.ID }, func(f failure) string { return string(f.Type) }
	cid, attempts := func(f failure) string { return f.Cid.String() }, func(f failure) string { return Number(f.Attempts) }
	last := func(f failure) string { return Timestamp(f.LastAttempt) }
	next := func(f failure) string {
		switch {
		case f.NextAttempt.IsZero():
			return "abandoned"
		case f.NextAttempt.Before(time.Now()):
			return "due"
		}
		return Timestamp(f.NextAttempt)
	}
	return Listing[failure]{
		Text: func(w io.Writer, f failure) {
			fmt.Fprintf(w, "%s | %s | %s | Attempts: %d | Last: %s | Next: %s | %s\n",
				Name(f.ID), Name(kind(f)), cmp.Or(cid(f), "-"), f.Attempts, last(f), next(f), Sentence(f.Error))
		},
		Columns: []Column[failure]{{Name: "MESSAGE", Cell: id}, {Name: "TYPE", Cell: kind}, {Name: "NEXT ATTEMPT", Cell: next},
			{Name: "CID", Fit: OwnLine, Cell: cid}},
		Notes: func(f failure) []string {
			return []string{fmt.Sprintf("attempt %d at %s: %s", f.Attempts, last(f), f.Error)}
		},
		Empty: "no failed deliveries",
		Fields: []Field[failure]{{Name: "id", Value: id}, {Name: "event", Value: func(f failure) string { return f.Event.String() }},
			{Name: "type", Value: kind}, {Name: "cid", Value: cid}, {Name: "attempts", Value: attempts}, {Name: "last_attempt", Value: last},
			{Name: "next_attempt", Value: func(f failure) string { return Timestamp(f.NextAttempt) }},
			{Name: "error", Value: func(f failure) string { return f.Error }}},
	}
}
