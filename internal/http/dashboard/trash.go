package dashboard

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

type trashData struct {
	api.Trash
	Rows   []api.TrashEntry
	Pager  pager
	Filter namespaceChoice
	// Through is just after the last unpin, so that emptying the trash spares what arrives after the page is shown.
	// It is set only on the first page.
	Through string
}

// URL returns the address of the page, or of one of its actions.
func (d trashData) URL(action string) string { return trashURL(d.Filter.Single(), action) }

// Retention returns the setting as its form field takes it.
func (d trashData) Retention() string { return ops.FormatTrashRetention(d.RetentionSeconds) }

func trashURL(namespace, action string) string {
	return withParams("/ui/trash"+action, "namespace", namespace)
}

func (v *request) trash() error {
	ctx, cancel := v.context()
	defer cancel()
	namespace, err := v.client.Namespace(ctx, v.namespace())
	if err != nil {
		return err
	}
	query := api.TrashQuery{Limit: pageSize + 1}
	query.Before, _ = time.Parse(time.RFC3339Nano, v.query.Get("after")) // anything else selects the first page
	rows, more, err := collect(v.in().Trash(ctx, query), 0, pageSize)
	if err != nil {
		return err
	}
	data, next := trashData{Trash: namespace.Trash, Rows: rows, Filter: v.chooseNamespace(ctx, v.namespace(), false)}, ""
	if more {
		next = rows[len(rows)-1].Trashed.UTC().Format(time.RFC3339Nano)
	}
	if data.Pager = v.cursorPager(next); len(rows) > 0 && query.Before.IsZero() {
		data.Through = rows[0].Trashed.Add(time.Microsecond).UTC().Format(time.RFC3339Nano)
	}
	return render(v, view{Template: "trash", Title: "Trash", Section: "trash", Address: data.URL("")}, data)
}

func (v *request) setTrash() error {
	ctx, cancel := v.context()
	defer cancel()
	seconds, err := ops.ParseTrashRetention(v.field("retention"))
	if err == nil {
		_, err = v.client.UpdateNamespace(ctx, v.namespace(), api.NamespaceChange{TrashSeconds: &seconds})
	}
	if err != nil {
		return err
	}
	return v.redirect(trashURL(v.query.Get("namespace"), ""), "namespace-update")
}

func (v *request) restoreTrash() error {
	return v.changeTrash("trash-restore", "restored", v.in().RestoreTrash)
}

func (v *request) purgeTrash() error {
	return v.changeTrash("trash-purge", "purged", v.in().PurgeTrash)
}

func (v *request) changeTrash(notice, done string, change func(context.Context, api.TrashSelection) (api.TrashResult, error)) error {
	selection, err := v.readTrashSelection()
	if err != nil {
		return err
	}
	switch result, err := change(v.r.Context(), selection); { // a large trash can take longer than a page may
	case err != nil:
		return err
	case len(result.Failures) > 0:
		first := result.Failures[0].Error
		return api.Errorf(first.Code, "%d of %d were not %s; the first: %s", result.Failed, result.Failed+result.Pins, done, first.Message)
	case result.Pins == 0:
		return api.Errorf(api.CodeNotFound, "the trash has nothing from that time")
	}
	return v.redirect(trashURL(v.query.Get("namespace"), ""), notice)
}

// readTrashSelection reads a form with one of the fields trashed (the exact time of one entry), within and before.
func (v *request) readTrashSelection() (s api.TrashSelection, err error) {
	switch {
	case v.field("trashed") != "":
		s.Since, err = api.ParseTime(v.field("trashed"))
		s.Before = s.Since.Add(time.Microsecond)
	case v.field("before") != "":
		s.Before, err = api.ParseTime(v.field("before"))
	default:
		within, invalid := syntax.Duration(v.field("within"))
		if s.Since = v.Wall().Add(-within); invalid != nil || within <= 0 {
			err = api.Errorf(api.CodeInvalid, "the time must be a duration, such as 1h or 2d")
		}
	}
	return s, err
}
