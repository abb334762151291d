package ops

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var (
	ownedNameErrors  = route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeConflict, api.CodeUnsupported)
	nameTargetErrors = route.WithCodes(ownedNameErrors, api.CodeOverQuota, api.CodeNotEnoughPeers)

	newLabel = param.Checked(api.ValidateNameLabel)
	// labelOrName is a label or an IPNS key.
	labelOrName = param.Type[string]{Format: ipnsName.Format, Parse: func(text string) (string, error) {
		if name, err := api.ParseIPNSName(text); err == nil && !api.IsDNSLink(name) {
			return strings.TrimPrefix(name, "/ipns/"), nil
		}
		return text, api.ValidateNameLabel(text)
	}}
	byLabel      = param.List[string]{param.Path("label", labelOrName, param.Whole)}
	nameSequence = param.Unsigned[uint64]("a non-negative integer")

	nameTarget = param.List[api.NameTarget]{
		param.Query("path", param.String[api.Path](), func(r *api.NameTarget) *api.Path { return &r.Path },
			"the target: a CID, or an `/ipfs/` or `/ipns/` path"),
		param.Query("ttl", wholeSeconds, func(r *api.NameTarget) *time.Duration { return &r.TTL },
			"how long resolvers may cache the record, at most the lifetime; default: as before, at first `1m`"),
		param.Query("lifetime", wholeSeconds, func(r *api.NameTarget) *time.Duration { return &r.Lifetime },
			"how long each record is valid; default: as before, at first `48h`; below `5m` needs the scope `admin`"),
		pinParam(),
	}

	sampleName = api.OwnedName{Namespace: api.DefaultNamespace, Label: "site", Created: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		Name: "/ipns/k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8", TTLSeconds: 60, LifetimeSeconds: 172800}
)

// pinParam sets NameTarget.Pin or NameTarget.NoPin.
func pinParam() param.Param[api.NameTarget] {
	pin := param.Query("pin", param.Optional(param.Bool), param.Whole,
		"pin the root CID of the target, which needs the scope `pin`; default: as before, at first true")
	return param.Param[api.NameTarget]{Docs: pin.Docs,
		Read: func(t *api.NameTarget, from param.Source) error {
			var given *bool
			err := pin.Read(&given, from)
			t.Pin, t.NoPin = given != nil && *given, given != nil && !*given
			return err
		},
		Write: func(t *api.NameTarget, to param.Target) error {
			if !t.Pin && !t.NoPin {
				return nil
			}
			return pin.Write(new(new(!t.NoPin)), to)
		}}
}

// Managed is a request about an owned name. Only features of the peer set Manager, which must equal the name's.
type Managed[T any] struct {
	Request T
	Manager string
}

func unmanaged[T any](params ...param.Param[T]) param.List[Managed[T]] {
	return param.List[Managed[T]]{param.Within(func(r *Managed[T]) *T { return &r.Request }, params...)}
}

// OwnedNames lists the owned names.
var OwnedNames = operation.List[operation.None, api.OwnedName]{
	Method: "GET", Path: "/owned-names", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Lists the IPNS names that the cluster owns.",
	Sample:  sampleName,
}

// OwnedName returns an owned name.
var OwnedName = operation.Op[string, api.OwnedName]{
	Method: "GET", Path: "/owned-names/{label}", Scope: api.ScopeRead, Reach: route.OneNamespace, Freshness: operation.ReadPoint,
	Summary: "Returns an owned name.",
	Errors:  []api.Code{api.CodeNotFound}, Params: byLabel, Sample: sampleName,
}

// CreateOwnedName creates a name with a label.
var CreateOwnedName = operation.Op[Managed[string], api.OwnedName]{
	Name: "Names.Create", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/owned-names/{label}", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary:  "Creates an IPNS name with a random Ed25519 key, which every peer stores.",
	Validate: func(r Managed[string]) error { return api.ValidateNameLabel(r.Request) },
	Errors:   route.WithCodes(ownedNameErrors, api.CodeOverQuota), Sample: sampleName,
	Params: unmanaged(param.Path("label", newLabel, param.Whole)),
}

// ImportOwnedName creates a name from a key. Its request must not be logged.
var ImportOwnedName = operation.Op[Managed[api.NameImport], api.OwnedName]{
	Name: "Names.Import", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/owned-names/{label}/import", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary: "Creates an IPNS name from a private key. Without `path`, it keeps the target of the newest record that the cluster finds. " +
		"If the label has this key and a target already, nothing changes.",
	Validate: func(r Managed[api.NameImport]) error { return r.Request.Validate() },
	Errors:   route.WithCodes(nameTargetErrors, api.CodeTooLarge), Sample: sampleName,
	Body: &operation.Body[Managed[api.NameImport]]{Limit: api.MaxNameKeyBytes,
		Description: "The key, in either format of `ipfs key export`.", Example: "--data-binary @site.key",
		Field: func(r *Managed[api.NameImport]) *[]byte { return (*[]byte)(&r.Request.Key) }},
	Params: unmanaged(
		param.Path("label", newLabel, func(r *api.NameImport) *string { return &r.Label }),
		param.Within(func(r *api.NameImport) *api.NameTarget { return &r.NameTarget }, nameTarget...),
		param.Query("min-sequence", nameSequence, func(r *api.NameImport) *uint64 { return &r.MinSequence },
			"new records get a higher sequence than this"),
	),
}

// PublishOwnedName points a name to a target.
var PublishOwnedName = operation.Op[Managed[api.NamePublish], api.OwnedName]{
	Name: "Names.Publish", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/owned-names/{label}/publish", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary: "Points an owned name to `path`, which stays pinned while a valid record may point to it. " +
		"The response does not wait for the content, and waits at most 2 seconds for the DHT.",
	Validate: func(r Managed[api.NamePublish]) error { return r.Request.Validate() },
	Errors:   nameTargetErrors, Example: "path=/ipns/example.org", Sample: publishedSample(),
	Params: unmanaged(
		param.Path("label", labelOrName, func(r *api.NamePublish) *string { return &r.Label }),
		param.Within(func(r *api.NamePublish) *api.NameTarget { return &r.NameTarget }, nameTarget...),
		param.Query("previous", param.String[api.Path](), func(r *api.NamePublish) *api.Path { return &r.Previous },
			"fail with `conflict` unless the name points to this path; `none` if it must have no target"),
		param.Query("sequence", nameSequence, func(r *api.NamePublish) *uint64 { return &r.Sequence },
			"the record's sequence, above all earlier ones; default: from the clock"),
	),
}

func publishedSample() api.OwnedName {
	n := sampleName
	n.Path, n.Complete, n.Sequence = "/ipns/example.org", "/ipns/example.org", uint64(n.Created.UnixMilli())
	n.Updated, n.Expires = n.Created, n.Created.Add(api.DefaultNameLifetime)
	return n
}

// NameRenaming is the request of RenameOwnedName.
type NameRenaming struct{ Label, To string }

// RenameOwnedName changes a label.
var RenameOwnedName = operation.Op[Managed[NameRenaming], api.OwnedName]{
	Name: "Names.Rename", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "POST", Path: "/owned-names/{label}/rename", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary:  "Changes the label of an owned name.",
	Validate: func(r Managed[NameRenaming]) error { return api.ValidateNameLabel(r.Request.To) },
	Errors:   ownedNameErrors, Example: "to=site", Sample: sampleName,
	Params: unmanaged(
		param.Path("label", labelOrName, func(r *NameRenaming) *string { return &r.Label }),
		param.Query("to", newLabel, func(r *NameRenaming) *string { return &r.To }, "the new label, which must be free (required)"),
	),
}

// ExportOwnedName returns a private key.
var ExportOwnedName = operation.Op[string, api.NameKey]{
	Method: "POST", Path: "/owned-names/{label}/export", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true, NoStore: true,
	Summary: "Returns the private key of an owned name, and records that in the audit log. The caller also needs the scope `token`.",
	Errors:  ownedNameErrors, Params: byLabel, Sample: api.NameKey{Name: sampleName.Name, Key: []byte("example")},
}

// RemoveOwnedName deletes a key.
var RemoveOwnedName = operation.Op[Managed[string], operation.None]{
	Name: "Names.Remove", Roles: operation.Members, Since: api.AdministrationSince,
	Method: "DELETE", Path: "/owned-names/{label}", Scope: api.ScopeName, Reach: route.OneNamespace, Audited: true, Strict: true,
	Summary: "Deletes the key of an owned name. Its targets stay pinned until their records have expired.",
	Errors:  ownedNameErrors, Retry: operation.Removal, Params: unmanaged(byLabel...),
}
