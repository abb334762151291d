package client

import (
	"context"
	"encoding/json"
	"unicode/utf8"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Settings returns the cluster-wide settings, or those of Config.Namespace if that is set.
func (c *Client) Settings(ctx context.Context) (api.Settings, error) {
	return invoke(ctx, c.sender, ops.Settings, "")
}

// ChangeSettings changes the cluster-wide settings, or those of Config.Namespace if that is set. It makes all
// of the change or none.
func (c *Client) ChangeSettings(ctx context.Context, change api.SettingsChange) (api.Settings, error) {
	for key, value := range change.Set {
		if !utf8.ValidString(key + value) { // JSON would replace the bytes, and so change a password
			return api.Settings{}, api.Errorf(api.CodeInvalid, "a setting is not UTF-8 text; save it as UTF-8")
		}
	}
	body, err := json.Marshal(change)
	if err != nil {
		return api.Settings{}, err
	}
	return invoke(ctx, c.sender, ops.ChangeSettings, ops.SettingsRequest{JSON: body})
}
