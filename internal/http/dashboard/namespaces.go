package dashboard

import (
	"context"
	"net/url"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// namespaceChoice is the form field with which an administrator selects a namespace.
type namespaceChoice struct {
	Offered  bool // false if the caller has only one namespace
	Selected string
	Names    []string // nil if there are too many for a menu; the field then takes text
	All      bool     // api.AllNamespaces is an option
}

// Single returns the selected namespace for a link, or "" if the link needs to name none.
func (c namespaceChoice) Single() string {
	if !c.Offered || c.Selected == api.AllNamespaces {
		return ""
	}
	return c.Selected
}

const maxNamespaceOptions = 100

func (v *request) chooseNamespace(ctx context.Context, selected string, all bool) namespaceChoice {
	choice := namespaceChoice{Offered: v.may(api.ScopeAdmin), Selected: selected, All: all}
	if !choice.Offered {
		return choice
	}
	ctx, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	if namespaces, more, err := collect(v.client.Namespaces(ctx), 0, maxNamespaceOptions); err == nil && !more {
		for _, namespace := range namespaces {
			choice.Names = append(choice.Names, namespace.Name)
		}
	}
	return choice
}

type namespacesData struct {
	Rows  []api.Namespace
	Pager pager
	Form  quotaForm
}

func (v *request) namespaces() error {
	ctx, cancel := v.context()
	defer cancel()
	rows, links, err := numberedPage(v, func(yield func(api.Namespace, error) bool) {
		for namespace, err := range v.client.Namespaces(ctx) {
			if (err != nil || strings.Contains(namespace.Name, v.query.Get("q"))) && !yield(namespace, err) {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	return render(v, view{Template: "namespaces", Title: "Namespaces", Section: "namespaces", Address: "/ui/namespaces"},
		namespacesData{rows, links, v.quotaForm(api.Namespace{})})
}

type namespaceData struct {
	api.Namespace
	Form quotaForm
}

func (v *request) namespacePage() error {
	ctx, cancel := v.context()
	defer cancel()
	namespace, err := v.client.Namespace(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	return render(v, view{Template: "namespace", Title: namespace.Name, Section: "namespaces", Address: "/ui/namespaces/" + namespace.Name},
		namespaceData{namespace, v.quotaForm(namespace)})
}

func (v *request) createNamespace() error {
	ctx, cancel := v.context()
	defer cancel()
	settings, err := readQuota(v.r.PostForm)
	if err != nil {
		return err
	}
	namespace, err := v.client.CreateNamespace(ctx, v.field("name"), settings)
	if err != nil {
		return err
	}
	return v.redirect("/ui/namespaces/"+namespace.Name, "namespace-create")
}

func (v *request) updateNamespace() error {
	ctx, cancel := v.context()
	defer cancel()
	change, err := readQuota(v.r.PostForm)
	if err != nil {
		return err
	}
	namespace, err := v.client.UpdateNamespace(ctx, v.r.PathValue("name"), change)
	if err != nil {
		return err
	}
	return v.redirect("/ui/namespaces/"+namespace.Name, "namespace-update")
}

func (v *request) removeNamespace() error {
	name := v.r.PathValue("name")
	if v.field("confirm") != name {
		return api.Errorf(api.CodeInvalid, "nothing was removed; type the name of the namespace to confirm")
	}
	// Unpinning a large namespace can take longer than a page may.
	if err := v.client.RemoveNamespace(v.r.Context(), name, v.field("force") != ""); err != nil {
		return err
	}
	return v.redirect("/ui/namespaces", "namespace-remove")
}

// quotaForm holds the text of a namespace's settings by field name. No limit is the empty string.
type quotaForm map[string]string

// quotaForm returns the settings of a namespace, or those that were submitted and refused.
func (v *request) quotaForm(n api.Namespace) quotaForm {
	f := quotaForm{}
	if v.problem != nil && v.r.PostForm.Has("max-bytes") {
		for name := range v.r.PostForm {
			f[name] = v.field(name)
		}
		return f
	}
	for name, limit := range map[string]uint64{"max-bytes": n.Quota.MaxBytes, "max-pins": n.Quota.MaxPins, "max-pending": n.Quota.MaxPending,
		"max-rate": uint64(n.Quota.MaxRate), "max-replication": uint64(n.Quota.MaxReplication)} {
		if limit > 0 {
			f[name] = strconv.FormatUint(limit, 10)
		}
	}
	// Use a unit only if it is exact, so that saving the form does not round the quota.
	for _, text := range []string{humanize.Bytes(n.Quota.MaxBytes), humanize.IBytes(n.Quota.MaxBytes)} {
		if size, err := syntax.Size(text); err == nil && size == n.Quota.MaxBytes && size > 0 {
			f["max-bytes"] = strings.Replace(text, ".0 ", " ", 1)
		}
	}
	if n.UnpinGuard {
		f["unpin-guard"] = "on"
	}
	return f
}

// readQuota reads the fields of the template "quota". An empty field removes its limit.
func readQuota(fields url.Values) (api.NamespaceChange, error) {
	var failed error
	limit := func(field, label string, bits int) uint64 {
		text := strings.TrimSpace(fields.Get(field))
		n, err := strconv.ParseUint(text, 10, bits)
		if err != nil && text != "" {
			failed = api.Errorf(api.CodeInvalid, "the limit on %s must be a whole number, or empty for no limit", label)
		}
		return n
	}
	var size uint64
	if text := strings.TrimSpace(fields.Get("max-bytes")); text != "" {
		var err error
		if size, err = syntax.Size(text); err != nil {
			failed = api.Errorf(api.CodeInvalid, "the limit on storage is invalid: %w", err)
		}
	}
	change := api.NamespaceChange{MaxBytes: &size, MaxPins: new(limit("max-pins", "pins", 64)),
		MaxPending: new(limit("max-pending", "pending pins", 64)), MaxRate: new(uint32(limit("max-rate", "requests", 32))),
		MaxReplication: new(uint32(limit("max-replication", "replicas", 32))), UnpinGuard: new(fields.Has("unpin-guard"))}
	return change, failed
}
