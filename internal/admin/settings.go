package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/holdfast-ipfs/holdfast/config"
)

// Settings are the settings that a running peer uses. Secrets are masked.
type Settings struct {
	Lines    []config.Line `json:"lines"`
	Warnings []string      `json:"warnings,omitempty"`
}

// GetSettings returns the settings of the peer running in dir. Numbers are json.Number.
func AskSettings(ctx context.Context, dir string) (Settings, error) {
	response, err := send(ctx, dir, http.MethodGet, "/settings", nil)
	if err != nil {
		return Settings{}, err
	}
	defer response.Body.Close()
	var settings Settings
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&settings); err != nil {
		return Settings{}, fmt.Errorf("read the peer's response: %w", err)
	}
	return settings, nil
}
