package state

import (
	"bytes"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// clusterWideScopes is the bit mask of the API token scopes metrics, node and admin.
const clusterWideScopes = 16 | 32 | 64

func (t *tx) putAPIToken(op *statepb.PutAPITokenOp) (Result, error) {
	id, namespace := string(op.Id), string(op.Token.Namespace)
	switch {
	case id == "" || len(op.Token.Hash) != 32:
		return reject(api.CodeInvalid, "a token needs an ID and a hash of 32 bytes"), nil
	case !t.namespaces.exists(namespace):
		return Result{Err: unknownNamespace(namespace)}, nil
	case namespace != api.DefaultNamespace && op.Token.Scopes&clusterWideScopes != 0:
		return reject(api.CodeInvalid, "the scopes metrics, node and admin concern the entire cluster; "+
			"only tokens of the default namespace can have them"), nil
	}
	key, value := layout.APITokenKey(id), marshal(op.Token)
	old, err := t.records.get(key)
	switch {
	case err != nil:
		return Result{}, err
	case bytes.Equal(old, value):
		return Result{Repeat: true}, nil
	case old != nil:
		return reject(api.CodeConflict, "another token has the ID %.64q; revoke it first", id), nil
	}
	root, detail := auditOfToken(id, value)
	t.audit.add(op.By, namespace, op.At, root, detail)
	if err := t.records.replace(key, nil, value); err != nil {
		return Result{}, err
	}
	return Result{}, t.batch.Set(layout.TokenByScopeKey(namespace, id), nil, nil)
}

// auditOfToken returns the CID and detail of the audit record of a token. That of a download link
// says what it opens.
func auditOfToken(id string, value []byte) (root, detail []byte) {
	token, err := layout.DecodeAPIToken(id, value)
	if err != nil || !token.IsDownloadLink() {
		return nil, []byte(id)
	}
	link := token.DownloadLink()
	return link.Root().Bytes(), []byte(id + " " + string(link.Content))
}

func (t *tx) removeAPIToken(op *statepb.RemoveAPITokenOp) (Result, error) {
	token, value, err := t.storedAPIToken(string(op.Id))
	if err != nil {
		return Result{}, err
	}
	if value == nil {
		return reject(api.CodeNotFound, "no token has the ID %.64q; list the tokens with 'cluster-ctl token ls'", op.Id), nil
	}
	if len(op.By.Action) == 0 {
		if op.By.Action = []byte("token_revoke"); token.IsDownloadLink() {
			op.By.Action = []byte("download_link_revoke")
		} else if token.Upload != nil {
			op.By.Action = []byte("upload_url_remove")
		}
	}
	t.audit.add(op.By, token.Namespace, op.At, nil, op.Id)
	return Result{}, t.deleteAPIToken(token, value)
}

// storedAPIToken returns a token and its stored value, which is nil if there is no such token.
func (t *tx) storedAPIToken(id string) (api.StoredToken, []byte, error) {
	value, err := t.records.get(layout.APITokenKey(id))
	if value == nil || err != nil {
		return api.StoredToken{}, nil, err
	}
	token, err := layout.DecodeAPIToken(id, value)
	return token, value, err
}

func (t *tx) deleteAPIToken(token api.StoredToken, value []byte) error {
	if err := t.records.replace(layout.APITokenKey(token.ID), value, nil); err != nil {
		return err
	}
	return t.batch.Delete(layout.TokenByScopeKey(token.Namespace, token.ID), nil)
}

// removeAPITokensOf removes the tokens of a namespace, including those that this entry created.
func (t *tx) removeAPITokensOf(namespace string) error {
	var ids []string
	for key := range t.records.written {
		if key[0] == layout.PrefixAPIToken {
			ids = append(ids, key[1:])
		}
	}
	scope := layout.Scope(layout.PrefixTokenByScope, namespace)
	err := layout.Scan(t.g.db, scope, func(key, _ []byte) error {
		ids = append(ids, string(key[len(scope):]))
		return nil
	})
	if err != nil {
		return err
	}
	for _, id := range ids {
		token, value, err := t.storedAPIToken(id)
		if err == nil && token.Namespace == namespace {
			err = t.deleteAPIToken(token, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
