package ops

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// MaxSettingsBytes limits a change of the settings.
const MaxSettingsBytes = 32 << 10

const settingsNamespaceDoc = "the namespace whose origins are meant; default: the settings of the cluster"

var sampleSettings = api.Settings{Settings: []api.Setting{{Key: "replication.min", Value: "1"}, {Key: "replication.max", Value: "3", Set: true,
	Overrides: []api.SettingOverride{{PeerName: "peer2", Value: "2", Reason: "environment CLUSTER_REPLICATION_MAX"}}}}}

// SettingsRequest is the request of ChangeSettings.
type SettingsRequest struct {
	Namespace string
	JSON      api.PrivateKey // an api.SettingsChange, which may have passwords
}

// Decode returns the change in the body. Its errors have code invalid, and quote nothing of the body.
func (r SettingsRequest) Decode() (change api.SettingsChange, _ error) {
	text := bytes.TrimPrefix(r.JSON, []byte("\ufeff"))
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if !utf8.Valid(text) || !json.Valid(text) || decoder.Decode(&change) != nil || len(change.Set)+len(change.Unset) == 0 {
		return change, api.Errorf(api.CodeInvalid, `the body is not a change of settings; send UTF-8 JSON with strings as values, such as `+
			`{"set":{"replication.max":"3"},"unset":["restapi.origins"]}`)
	}
	if _, _, duplicate := syntax.DuplicateKey(text); duplicate {
		return change, api.Errorf(api.CodeInvalid, "the body has a key twice; give each setting once")
	}
	return change, nil
}

// Settings reads the settings. Only the leader knows which peers have values of their own.
var Settings = operation.Op[string, api.Settings]{
	Name: "Settings.Get", Roles: operation.Members, Since: api.SettingsSince,
	Method: "GET", Path: "/config", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Returns the [cluster-wide settings](cluster-settings.md), without passwords, and the peers that use values of their own.",
	Params:  param.List[string]{param.Query("namespace", namespaceOrAll, param.Whole, settingsNamespaceDoc)},
	Errors:  []api.Code{api.CodeNotFound, api.CodeNoLeader, api.CodeUnsupported}, Sample: sampleSettings,
}

// ChangeSettings changes the settings.
var ChangeSettings = operation.Op[SettingsRequest, api.Settings]{
	Name: "Settings.Change", Roles: operation.Members, Since: api.SettingsSince,
	Method: "POST", Path: "/config", Scope: api.ScopeAdmin, Audited: true, Strict: true, NoStore: true,
	Summary: "Sets and removes cluster-wide settings in one step, and waits up to 2 s for the peers to apply them.",
	Params: param.List[SettingsRequest]{
		param.Query("namespace", namespaceOrAll, func(r *SettingsRequest) *string { return &r.Namespace }, settingsNamespaceDoc)},
	Body: &operation.Body[SettingsRequest]{Limit: MaxSettingsBytes, Example: `{"set":{"replication.max":"3"}}`,
		Description: "A JSON object with `set`, an object of strings by key, and `unset`, a list of keys. " +
			"The key `http.users.NAME` is the password of one user.",
		Field: func(r *SettingsRequest) *[]byte { return (*[]byte)(&r.JSON) }},
	Errors: route.WithCodes(route.WriteErrors, api.CodeNotFound, api.CodeConflict, api.CodeTooLarge, api.CodeUnsupported), Sample: sampleSettings,
}
