package state

import (
	"bytes"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// clusterWideScopes is the bit mask of the API token scopes metrics, node and admin.
const clusterWideScopes = 16 | 32 | 64

// tokenScope is the bit of the scope token.
const tokenScope = 512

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
	// The creator may have been revoked since the leader checked it. An import may store it later.
	if parent := op.Token.Parent; len(parent) > 0 && bytes.Equal(parent, op.By.Token) {
		if stored, err := t.records.get(layout.APITokenKey(string(parent))); err != nil {
			return Result{}, err
		} else if stored == nil {
			return reject(api.CodeForbidden, "token %.64q was revoked; use another", parent), nil
		}
	}
	key, value := layout.APITokenKey(id), marshal(op.Token)
	existing, old, err := t.storedAPIToken(id)
	if !existing.LastUsed.IsZero() { // a use does not make it another token
		old = marshal(layout.APITokenToProto(existing))
	}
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
	if err := t.deleteAPIToken(token, value); err != nil || token.Scopes&tokenScope == 0 {
		return Result{}, err
	}
	return Result{}, t.eachAPIToken(token.Namespace, func(child api.StoredToken, value []byte) error {
		if child.Parent != token.ID {
			return nil
		}
		t.audit.add(op.By, child.Namespace, op.At, nil, []byte(child.ID))
		return t.deleteAPIToken(child, value)
	})
}

func (t *tx) useAPITokens(op *statepb.UseAPITokensOp) error {
	for _, id := range op.Ids {
		token, value, err := t.storedAPIToken(string(id))
		if err == nil && value != nil {
			used := layout.APITokenToProto(token)
			used.LastUsed = new(clampTime(op.At))
			err = t.records.replace(layout.APITokenKey(token.ID), value, marshal(used))
		}
		if err != nil {
			return err
		}
	}
	return nil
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

// eachAPIToken visits the tokens of a namespace by ID, including those that this entry created.
func (t *tx) eachAPIToken(namespace string, visit func(token api.StoredToken, value []byte) error) error {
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
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		token, value, err := t.storedAPIToken(id)
		if err == nil && token.Namespace == namespace {
			err = visit(token, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
