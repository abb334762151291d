package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// The kinds of changes. Those of records are the names of their records.Kind.
const (
	namespaceKind   = "namespace"
	settingsKind    = managed.SettingsKind
	pinKind         = "pin"
	denyKind        = "deny"
	followKind      = managed.FollowKind
	publicationKind = managed.PublicationKind
	nameKind        = managed.NameKind
	webhookKind     = "webhook"
)

// ChangeKinds returns the kinds that Choices can name.
func ChangeKinds() []string {
	return []string{namespaceKind, settingsKind, pinKind, denyKind, followKind, publicationKind, nameKind, webhookKind}
}

// Outcome is what an import does about a Change.
type Outcome string

// The outcomes.
const (
	Kept     Outcome = "keep"   // the cluster stays as it is
	Reverted Outcome = "revert" // the cluster gets the saved state
)

// Change is something that was withdrawn or changed since the input was written.
type Change struct {
	Kind      string  `json:"kind"`
	Namespace string  `json:"namespace,omitempty"`
	Name      string  `json:"name,omitempty"`
	Detail    string  `json:"detail"`
	Outcome   Outcome `json:"outcome"`

	publishes bool // reverting it makes private pins public, before Replace removes anything
}

func (c Change) subject() string {
	if c.Kind == namespaceKind {
		return c.Kind + " " + c.Namespace
	}
	text := c.Kind
	if c.Name != "" {
		text += fmt.Sprintf(" %.200q", c.Name)
	}
	if c.Namespace != "" {
		text += " of " + c.Namespace
	}
	return text
}

// Choices decide the outcome of changes.
type Choices struct {
	Revert      []string // of ChangeKinds
	KeepChanges bool     // of the other kinds
}

// The usage of the flags for Choices.
const (
	RevertUsage      = "undo the listed changes of these comma-separated `KINDS`: namespace, settings, pin, deny, follow, publication, name, webhook, or all"
	KeepChangesUsage = "leave every listed change as it is, except the kinds of --revert; by default, those are undone that take nothing away, such as a lowered quota, and the others make the command fail at its end"
)

// ParseChoices reads the flags --revert and --keep-changes.
func ParseChoices(revert []string, keepChanges bool) (Choices, error) {
	choices := Choices{KeepChanges: keepChanges}
	for _, text := range syntax.List(strings.ToLower(strings.Join(revert, ","))) {
		i := slices.IndexFunc(ChangeKinds(), func(kind string) bool { return text == kind || text == kind+"s" })
		switch {
		case text == "all":
			choices.Revert = ChangeKinds()
		case i < 0:
			return choices, fmt.Errorf("--revert: %.40q is not a kind of change; use %s, or all", text, strings.Join(ChangeKinds(), ", "))
		default:
			choices.Revert = append(choices.Revert, ChangeKinds()[i])
		}
	}
	return choices, nil
}

// decide adds a change to the plan, and reports whether the cluster keeps it. Its Outcome applies without a choice.
func (i *Importer) decide(c Change) (kept bool) {
	switch {
	case slices.Contains(i.Revert, c.Kind):
		c.Outcome = Reverted
	case i.KeepChanges:
		c.Outcome = Kept
	case i.Replace && !c.publishes:
		c.Outcome = Reverted
	case c.Kind == denyKind && (i.Only != nil || i.Into != ""): // the rules were not asked for, and only guard the pins
	case c.Outcome == Kept:
		i.keptKinds = append(i.keptKinds, c.Kind)
	}
	i.changes = append(i.changes, c)
	return c.Outcome == Kept
}

// Changes returns what Plan has found to be withdrawn or changed.
func (i *Importer) Changes() []Change { return i.changes }

// showChanges prints the changes.
func (i *Importer) showChanges() {
	if len(i.changes) == 0 {
		return
	}
	fmt.Fprintf(i.Log, "Changed since the %s was written (see --keep-changes and --revert):\n", i.source())
	for _, c := range i.changes {
		fmt.Fprintf(i.Log, "  %-6s  %s: %s\n", c.Outcome, c.subject(), c.Detail)
	}
}

// Shortfall returns an error if the plan leaves out saved state, although the user has not asked for that.
func (i *Importer) Shortfall() error {
	if len(i.keptKinds) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "the %s leaves out the saved state of the changes marked \"keep\"; "+
		"bring it back with --revert %s, or accept that with --keep-changes", i.action(), strings.Join(slices.Compact(slices.Sorted(slices.Values(i.keptKinds))), ","))
}
