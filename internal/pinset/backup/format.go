package backup

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/shard/defaultcode"
)

// notAPin is written in the "reference" field of namespace and token lines, so that IPFS Cluster
// refuses them: it accepts any "type", but stops at a reference that is not a CID.
const notAPin = "needs namespaces"

// jsonTime is a time that is read in the same formats as those of a pin.
type jsonTime struct{ time.Time }

func (t *jsonTime) UnmarshalJSON(data []byte) error {
	return (*syntax.JSONTime)(&t.Time).UnmarshalJSON(data)
}

// lineHead holds the fields that the lines of namespaces and tokens share.
type lineHead struct {
	Type      api.PinType `json:"type"`
	Namespace string      `json:"namespace"`
	Reference any         `json:"reference"`
	Created   jsonTime    `json:"created"`

	ExportBegins any `json:"export_begins,omitempty"`
	ExportEnds   any `json:"export_ends,omitempty"`
}

// namespaceLine is the JSON line that describes a namespace in an export.
type namespaceLine struct {
	lineHead
	Quota      api.Quota          `json:"quota"`
	UnpinGuard bool               `json:"unpin_guard"`
	Usage      api.NamespaceUsage `json:"usage"` // ignored on import, which recomputes it from the claims
	Days       []api.DailyUsage   `json:"days,omitempty"`
	Suspension *suspensionFields  `json:"suspension,omitempty"`
	Trash      api.Trash          `json:"trash,omitzero"` // its counters are ignored on import

	Erasure        api.Erasure `json:"erasure,omitempty"`
	ErasureMinSize uint64      `json:"erasure_min_size,omitempty"`
	ErasureAllowed string      `json:"erasure_allowed,omitempty"`
}

type suspensionFields struct {
	Since  jsonTime `json:"since"`
	Reason string   `json:"reason"`
}

func newNamespaceLine(n *Namespace) namespaceLine {
	var suspension *suspensionFields
	if n.Suspended() {
		suspension = &suspensionFields{jsonTime{n.Suspension.Since}, n.Suspension.Reason}
	}
	return namespaceLine{
		lineHead: lineHead{Type: pinlist.TypeNamespace, Namespace: n.Name, Reference: notAPin, Created: jsonTime{n.Created}},
		Quota:    n.Quota, UnpinGuard: n.UnpinGuard, Usage: n.Usage, Days: n.Days, Suspension: suspension, Trash: n.Trash,
		Erasure: n.Erasure, ErasureMinSize: n.ErasureMinSize, ErasureAllowed: n.ErasureAllowed,
	}
}

func parseNamespace(text []byte) (*Namespace, error) {
	var line namespaceLine
	if err := decodeStrictly(text, &line); err != nil {
		return nil, fmt.Errorf("invalid namespace: %w", err)
	}
	if err := api.ValidateNamespace(line.Namespace); err != nil {
		return nil, err
	}
	if err := cmp.Or(line.checkTrash(), defaultcode.Check(line.Erasure, line.ErasureMinSize)); err != nil {
		return nil, err
	}
	if line.ErasureAllowed != "" {
		var err error
		if line.ErasureAllowed, err = defaultcode.ParseAllowed(line.ErasureAllowed); err != nil {
			return nil, fmt.Errorf(`the "erasure_allowed" of namespace %s: %w`, line.Namespace, err)
		}
	}
	for _, usage := range line.Days {
		if day, err := time.Parse(time.DateOnly, usage.Day); err != nil || day.Unix() < 0 {
			return nil, fmt.Errorf("namespace %s has usage on the invalid day %.20q; a day looks like 2030-01-31", line.Namespace, usage.Day)
		}
	}
	var suspension api.Suspension
	if saved := line.Suspension; saved != nil {
		if err := api.ValidateSuspensionReason(saved.Reason); err != nil {
			return nil, fmt.Errorf("namespace %s: %w", line.Namespace, err)
		}
		suspension = api.Suspension{Since: saved.Since.Time, Reason: saved.Reason}
	}
	return &Namespace{Days: line.Days, Namespace: api.Namespace{Suspension: suspension, Trash: line.Trash,
		Erasure: line.Erasure, ErasureMinSize: line.ErasureMinSize, ErasureAllowed: line.ErasureAllowed,
		Name: line.Namespace, Created: line.Created.Time, Quota: line.Quota, UnpinGuard: line.UnpinGuard, Usage: line.Usage}}, nil
}

// tokenLine is the JSON line that describes an API token in an export. It omits the last use, with which
// earlier releases would refuse nearly every export.
type tokenLine struct {
	lineHead
	ID        string     `json:"id"`
	Name      string     `json:"name,omitempty"`
	Scopes    api.Scopes `json:"scopes"`
	Creator   string     `json:"creator,omitempty"`
	Parent    string     `json:"parent,omitempty"`
	ExpiresAt jsonTime   `json:"expires_at,omitzero"`
	Hash      string     `json:"sha256"` // SHA-256 of the token's secret, in hexadecimal
}

const maxTokenID = 64

func newTokenLine(t *api.StoredToken) tokenLine {
	return tokenLine{
		lineHead: lineHead{Type: pinlist.TypeToken, Namespace: t.Namespace, Reference: notAPin, Created: jsonTime{t.Created}},
		ID:       t.ID, Name: t.Name, Scopes: t.Scopes, Creator: t.Creator, ExpiresAt: jsonTime{t.ExpiresAt}, Hash: hex.EncodeToString(t.Hash[:]),
		Parent: t.Parent,
	}
}

func parseToken(text []byte) (*api.StoredToken, error) {
	var line tokenLine
	if err := decodeStrictly(text, &line); err != nil {
		return nil, fmt.Errorf("invalid token: %w", err)
	}
	if line.ID == "" || len(line.ID) > maxTokenID || strings.ContainsFunc(line.ID, func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }) {
		return nil, fmt.Errorf(`a token needs an "id" of 1 to %d printable ASCII characters`, maxTokenID)
	}
	token := &api.StoredToken{Token: api.Token{ID: line.ID, Name: line.Name, Namespace: line.Namespace, Scopes: line.Scopes,
		Created: line.Created.Time, Creator: line.Creator, Parent: line.Parent, ExpiresAt: line.ExpiresAt.Time}}
	hash, err := hex.DecodeString(line.Hash)
	switch {
	case err != nil || len(hash) != len(token.Hash):
		return nil, fmt.Errorf(`the "sha256" of token %s is not 64 hexadecimal digits`, line.ID)
	case line.Parent != "" && (api.ValidateTokenID(line.Parent) != nil || line.Scopes.Allows(api.ScopeToken)):
		return nil, fmt.Errorf(`the "parent" of token %s must be a token's ID, and absent with the scope token or admin`, line.ID)
	case line.Scopes == 0:
		return nil, fmt.Errorf(`token %s has no "scopes"`, line.ID)
	case line.Scopes.ClusterWide() && line.Namespace != api.DefaultNamespace:
		return nil, fmt.Errorf("token %s has the scopes %s, but metrics, node and admin exist only in the default namespace", line.ID, line.Scopes)
	}
	copy(token.Hash[:], hash)
	return token, api.ValidateNamespace(line.Namespace)
}

// claimFields holds what a claim has beyond the fields of a pin. It is the "claim" of a line of type
// claim, or an item of the "claims" of a pin in the default namespace.
type claimFields struct {
	Key        string   `json:"key"`
	Created    jsonTime `json:"created"`
	Creator    string   `json:"creator,omitempty"`
	Bytes      uint64   `json:"bytes"`
	Pending    bool     `json:"pending,omitempty"`
	Limit      uint64   `json:"limit,omitempty"`
	ReplacedBy string   `json:"replaced_by,omitempty"`
	// FallbackFor takes the place of ReplacedBy for a fallback, which older releases cannot store.
	FallbackFor string          `json:"fallback_for,omitempty"`
	Inherited   inheritedFields `json:"inherited,omitzero"`
	Options     *claimOptions   `json:"options,omitempty"` // nil if they equal the pin options on the same line
	Trashed     *trashedFields  `json:"trashed,omitempty"`
	Form        api.Form        `json:"form,omitempty"` // absent if the pin on the same line has it
}

// claimOptions are options that are read in the same formats as those of a pin.
type claimOptions api.PinOptions

func (o *claimOptions) UnmarshalJSON(data []byte) error {
	var pin api.Pin
	err := pin.UnmarshalJSON(data)
	*o = claimOptions(pin.PinOptions)
	return err
}

// inheritedFields is api.Inherited with JSON names.
type inheritedFields struct {
	Replication bool `json:"replication,omitempty"`
	Require     bool `json:"require,omitempty"`
	Avoid       bool `json:"avoid,omitempty"`
}

func newClaimFields(c api.Claim, sharding *api.Sharding) claimFields {
	out := claimFields{Key: c.ID.Key, Created: jsonTime{c.Created}, Creator: c.Creator, Bytes: c.Bytes, Pending: c.Pending, Limit: c.Limit,
		Inherited: inheritedFields(c.Inherited)}
	if c.Form != promise.FormOf(sharding) {
		out.Form = c.Form
	}
	if c.ReplacedBy.Defined() && c.Fallback {
		out.FallbackFor = c.ReplacedBy.String()
	} else if c.ReplacedBy.Defined() {
		out.ReplacedBy = c.ReplacedBy.String()
	}
	return out
}

// claimOn builds a claim in namespace from f and from the CID and options of the export line that
// contains f, and validates it.
func (f claimFields) claimOn(line api.Pin, namespace string) (claim api.Claim, err error) {
	claim = api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: line.Cid, Key: f.Key}, Options: line.PinOptions,
		Inherited: api.Inherited(f.Inherited), Created: f.Created.Time, Creator: f.Creator, Pending: f.Pending, Bytes: f.Bytes, Limit: f.Limit,
		Form: f.Form}
	if _, err := api.ParseClaimID(claim.ID.String()); err != nil {
		return claim, err
	}
	if f.Created.IsZero() {
		return claim, fmt.Errorf(`claim %s has no "created"`, claim.ID)
	}
	if f.ReplacedBy != "" {
		if claim.ReplacedBy, err = api.ParseClaimID(f.ReplacedBy); err != nil {
			return claim, fmt.Errorf(`"replaced_by": %w`, err)
		}
	}
	if claim.Fallback = f.FallbackFor != ""; claim.Fallback {
		if claim.ReplacedBy, err = api.ParseClaimID(f.FallbackFor); err != nil {
			return claim, fmt.Errorf(`"fallback_for": %w`, err)
		}
	}
	if f.Options != nil {
		claim.Options = api.PinOptions(*f.Options)
	}
	if err := cmp.Or(claim.Options.Validate(), claim.Form.Validate()); err != nil {
		return claim, err
	}
	return f.Trashed.join(claim)
}

// decodeStrictly rejects unknown fields. Ignoring a misspelt or newer one could lift a limit.
func decodeStrictly(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}
