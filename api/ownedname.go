package api

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
)

// OwnedName is an IPNS name whose key the cluster stores, and whose record the leader renews.
type OwnedName struct {
	Namespace string    `json:"namespace"`
	Label     string    `json:"label"` // identifies the name in its namespace
	Name      string    `json:"name"`  // /ipns/KEY
	Created   time.Time `json:"created"`
	Manager   string    `json:"manager,omitempty"` // the feature that alone may change the name, such as pinset

	Path Path `json:"path,omitempty"` // what the name points to; absent until it is published
	// Complete is the newest target of which a peer has had a complete copy. A target that the name does not
	// pin counts at once.
	Complete        Path      `json:"complete,omitempty"`
	Pinned          bool      `json:"pinned"`           // whether the name pins its target
	Sequence        uint64    `json:"sequence"`         // of the IPNS record
	TTLSeconds      int64     `json:"ttl_seconds"`      // how long resolvers may cache the record
	LifetimeSeconds int64     `json:"lifetime_seconds"` // how long each record is valid
	Updated         time.Time `json:"updated,omitzero"` // when the name was last published
	Expires         time.Time `json:"expires,omitzero"` // when the record ends unless it is renewed

	LastError string `json:"last_error,omitempty"` // why the record cannot be distributed or its target pinned
}

// PinsTargets reports whether the next publication pins its target, unless it says otherwise. That is false for
// a name that was last published with NameTarget.NoPin.
func (n OwnedName) PinsTargets() bool {
	return n.Path == "" || n.Pinned || strings.HasPrefix(string(n.Path), "/ipns/")
}

// Defaults and limits of owned names.
const (
	DefaultNameTTL      = time.Minute
	DefaultNameLifetime = 48 * time.Hour
	MinNameLifetime     = 5 * time.Second
	MaxNameLifetime     = 366 * 24 * time.Hour
	MaxNameKeyBytes     = 16 << 10

	maxNameLabel = 140
	maxNamePath  = 512
)

// NameTarget describes the next record of an owned name.
type NameTarget struct {
	Path     Path          // a CID, or an /ipfs/ or /ipns/ path
	TTL      time.Duration // in whole seconds; 0 keeps the name's
	Lifetime time.Duration // in whole seconds; 0 keeps the name's
	NoPin    bool          // do not pin the root CID of Path
	Pin      bool          // pin it; with neither, OwnedName.PinsTargets decides
}

// NamePublish is a request to publish an owned name.
type NamePublish struct {
	Label string // or the IPNS name
	NameTarget
	// Previous, if set, makes the request fail with CodeConflict unless the name points there. See NoPath.
	Previous Path
	Sequence uint64 // if not 0, the record's sequence, which must be above all earlier ones
}

// NoPath is the NamePublish.Previous of a name that has not been published.
const NoPath Path = "none"

// NameImport is a request to give the cluster an existing key.
type NameImport struct {
	Label       string
	Key         PrivateKey // in either format of 'ipfs key export'
	NameTarget             // without a Path, the name keeps the target of the newest record that the cluster finds
	MinSequence uint64     // new records get a higher sequence than this
}

// NameKey is the private key of an owned name.
type NameKey struct {
	Name string `json:"name"`        // /ipns/KEY
	Key  []byte `json:"private_key"` // in Kubo's format libp2p-protobuf-cleartext
}

// PrivateKey is an encoded private key. It hides its bytes when it is printed.
type PrivateKey []byte

// Format implements fmt.Formatter.
func (PrivateKey) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(secret)") }

// ValidateNameLabel checks the label of an owned name. Errors have code invalid.
func ValidateNameLabel(label string) error {
	const punctuation = "._-"
	if label == "" || len(label) > maxNameLabel || strings.Contains(punctuation, label[:1]) ||
		strings.Trim(label, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"+punctuation) != "" {
		return Errorf(CodeInvalid, "invalid label %s; use up to %d letters, digits, dots, hyphens and underscores, and begin with a letter or digit",
			quoteShort(label), maxNameLabel)
	}
	if _, err := peer.Decode(label); err == nil || label == "self" {
		return Errorf(CodeInvalid, "the label %s would be taken for another key; choose a word, such as site", quoteShort(label))
	}
	return nil
}

// ParseNamePath returns the canonical form of the target of an owned name. Errors have code invalid.
func ParseNamePath(text string) (Path, error) {
	if len(text) > maxNamePath || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return "", Errorf(CodeInvalid, "invalid target; use up to %d bytes of UTF-8 without control characters", maxNamePath)
	}
	root, path, err := ParsePath(text)
	switch {
	case err != nil:
		return "", err
	case root.Defined():
		return Path("/ipfs/" + root.String()), nil
	case strings.HasPrefix(string(path), "/ipfs/"):
		return path, nil
	case strings.HasPrefix(string(path), "/ipld/"):
		return "", Errorf(CodeInvalid, "a name cannot point below /ipld/; use an /ipfs/ or /ipns/ path")
	}
	name, below, _ := strings.Cut(strings.TrimPrefix(string(path), "/ipns/"), "/")
	if name, err = ParseIPNSName(name); err != nil {
		return "", err
	}
	return Path(strings.TrimSuffix(name+"/"+below, "/")), nil
}

func (t NameTarget) validate() (err error) {
	switch {
	case t.TTL < 0 || t.TTL > MaxNameLifetime || t.TTL%time.Second != 0:
		return Errorf(CodeInvalid, "invalid TTL %s; use whole seconds, from 1s to 366 days", t.TTL)
	case t.Lifetime != 0 && (t.Lifetime < MinNameLifetime || t.Lifetime > MaxNameLifetime || t.Lifetime%time.Second != 0):
		return Errorf(CodeInvalid, "invalid lifetime %s; use whole seconds, from 5m (administrators: %s) to 366 days", t.Lifetime, MinNameLifetime)
	case t.Pin && t.NoPin:
		return Errorf(CodeInvalid, "the target cannot be both pinned and not pinned; set only Pin or NoPin")
	case t.Path != "":
		_, err = ParseNamePath(string(t.Path))
	}
	return err
}

// Validate checks the request. Errors have code invalid.
func (p NamePublish) Validate() error {
	if p.Path == "" {
		return Errorf(CodeInvalid, "the path is missing; give a CID, or an /ipfs/ or /ipns/ path")
	}
	if p.Previous != "" && p.Previous != NoPath {
		if _, err := ParseNamePath(string(p.Previous)); err != nil {
			return Errorf(CodeInvalid, "the previous path must be a path or %q: %w", NoPath, err)
		}
	}
	return p.validate()
}

// Validate checks the request, but does not parse the key. Errors have code invalid.
func (i NameImport) Validate() error {
	if len(i.Key) == 0 || len(i.Key) > MaxNameKeyBytes {
		return Errorf(CodeInvalid, "a key has 1 to %d bytes; use a file from 'ipfs key export' or 'cluster-ctl name export'", MaxNameKeyBytes)
	}
	return cmp.Or(ValidateNameLabel(i.Label), i.validate())
}
