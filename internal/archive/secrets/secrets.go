package secrets

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"filippo.io/age"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// version is the format of Contents. Raise it for a change that older readers must not ignore.
const version = 1

// scheduleKind is never included: a restored cluster must not write to, or prune, the original's target by itself.
const scheduleKind = "backup_schedule"

// clusterSecretKind is never included either: a restored cluster keeps its own secret.
const clusterSecretKind = "cluster_secret"

// settingsKind is never included either: a new cluster cannot know which passwords and origins were withdrawn since.
const settingsKind = "settings"

// Contents is the decrypted file. Its JSON is permanent.
type Contents struct {
	Version  int       `json:"version"`
	Webhooks []Webhook `json:"webhooks"`
	Records  []Record  `json:"records"`
}

// Request asks a peer to restore contents.
type Request struct {
	Contents
	Standby bool `json:"standby,omitempty"` // the names must not override the records of the original cluster
}

// Webhook is a webhook without the state of its deliveries.
type Webhook struct {
	ID            string          `json:"id"`
	Name          string          `json:"name,omitempty"`
	Namespace     string          `json:"namespace"`
	URL           string          `json:"url"`
	Types         []api.EventType `json:"types"`
	AllNamespaces bool            `json:"all_namespaces,omitempty"`
	Created       time.Time       `json:"created"`
	Creator       string          `json:"creator,omitempty"`
	Secret        string          `json:"secret"`
}

// Stored returns the webhook as the cluster stores it.
func (w Webhook) Stored() api.StoredWebhook {
	return api.StoredWebhook{Key: w.Secret, Webhook: api.Webhook{ID: w.ID, Name: w.Name, Namespace: w.Namespace, URL: w.URL,
		Types: w.Types, AllNamespaces: w.AllNamespaces, Created: w.Created, Creator: w.Creator}}
}

// Record is a replicated record with its secret.
type Record struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	Value     string `json:"value"`
	Secret    []byte `json:"secret"`
}

// Stored returns the record without its secret.
func (r Record) Stored() state.Record {
	return state.Record{RecordKey: state.RecordKey{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name}, Value: r.Value, HasSecret: true}
}

// Pinset is a peer's replica of the pinset.
type Pinset interface {
	Webhooks(namespace string) iter.Seq2[api.StoredWebhook, error]
	Records(kind, namespace string) iter.Seq2[state.Record, error]
	RecordSecret(state.RecordKey) (state.Record, state.Secret, error)
}

// Count returns the number of webhooks and records that Seal would write. One that cannot be read counts
// too, so that an error is not taken for an absence of secrets.
func Count(pinset Pinset) (n int) {
	for range pinset.Webhooks(api.AllNamespaces) {
		n++
	}
	for record, err := range pinset.Records("", api.AllNamespaces) {
		if err != nil || included(record) {
			n++
		}
	}
	return n
}

func included(record state.Record) bool {
	return record.HasSecret && record.Kind != scheduleKind && record.Kind != clusterSecretKind && record.Kind != settingsKind
}

// Seal writes the secrets of pinset to w, encrypted so that each of the recipients can read them.
func Seal(w io.Writer, pinset Pinset, recipients []age.Recipient) error {
	contents, err := collect(pinset)
	if err != nil {
		return fmt.Errorf("read the secrets: %w", err)
	}
	encrypted, err := age.Encrypt(w, recipients...)
	if err != nil {
		return fmt.Errorf("encrypt the secrets: %w", err)
	}
	encoder := json.NewEncoder(encrypted)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(contents); err != nil {
		return fmt.Errorf("write the secrets: %w", err)
	}
	return encrypted.Close()
}

func collect(pinset Pinset) (Contents, error) {
	contents := Contents{Version: version, Webhooks: []Webhook{}, Records: []Record{}}
	for w, err := range pinset.Webhooks(api.AllNamespaces) {
		if err != nil {
			return contents, err
		}
		contents.Webhooks = append(contents.Webhooks, Webhook{ID: w.ID, Name: w.Name, Namespace: w.Namespace, URL: w.URL,
			Types: w.Types, AllNamespaces: w.AllNamespaces, Created: w.Created, Creator: w.Creator, Secret: w.Key})
	}
	for listed, err := range pinset.Records("", api.AllNamespaces) {
		if err != nil {
			return contents, err
		}
		if !included(listed) {
			continue
		}
		r, secret, err := pinset.RecordSecret(listed.RecordKey)
		if err != nil {
			return contents, err
		}
		if r.HasSecret { // not removed since it was listed
			contents.Records = append(contents.Records, Record{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, Value: r.Value, Secret: secret})
		}
	}
	return contents, nil
}

// Open decrypts and checks what Seal wrote. Errors: forbidden if no identity fits, unsupported for a
// newer format, and otherwise invalid.
func Open(r io.Reader, identities []age.Identity) (Contents, error) {
	plain, err := age.Decrypt(r, identities...)
	if _, wrongKey := errors.AsType[*age.NoIdentityMatchError](err); wrongKey {
		return Contents{}, api.Errorf(api.CodeForbidden, "the secrets are encrypted to another key; give the private key of one of the backup's recipients")
	}
	var text []byte
	if err == nil {
		text, err = io.ReadAll(plain) // authenticates the end too
	}
	if err != nil {
		return Contents{}, api.Errorf(api.CodeInvalid, "cannot decrypt the secrets; use another snapshot: %w", err)
	}
	var contents Contents
	err = json.Unmarshal(text, &contents)
	if contents.Version > version {
		return Contents{}, api.Errorf(api.CodeUnsupported, "the secrets have format %d, and this release reads up to %d; upgrade it", contents.Version, version)
	}
	if err == nil {
		err = contents.Validate()
	}
	if err != nil {
		return Contents{}, api.Errorf(api.CodeInvalid, "the secrets are invalid; use another snapshot: %w", err)
	}
	return contents, nil
}

// Validate checks that a cluster could have written the contents. Errors have code invalid.
func (c Contents) Validate() error {
	if c.Version < 1 {
		return api.Errorf(api.CodeInvalid, `the secrets have no "version"`)
	}
	for _, w := range c.Webhooks {
		if err := errors.Join(api.ValidateWebhookID(w.ID), api.ValidateNamespace(w.Namespace), w.Stored().ValidateNew()); err != nil {
			return api.Errorf(api.CodeInvalid, "webhook %.32q: %w", w.ID, err)
		}
		if w.Secret == "" || len(w.Types) == 0 {
			return api.Errorf(api.CodeInvalid, "webhook %s needs a secret and event types", w.ID)
		}
	}
	for _, r := range c.Records {
		if err := r.Stored().Validate(); err != nil {
			return api.Errorf(api.CodeInvalid, "%w", err)
		}
		if len(r.Secret) == 0 || !included(r.Stored()) {
			return api.Errorf(api.CodeInvalid, "%s is not a record that a backup has", r.Stored().RecordKey)
		}
	}
	return nil
}
