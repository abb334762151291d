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

// AskSettings returns the settings of the peer that runs in dir. Numbers are json.Number.
func AskSettings(ctx context.Context, dir string) (Settings, error) {
	response, err := sendAdmin(ctx, dir, http.MethodGet, "/settings", nil)
	if err != nil {
		return Settings{}, err
	}
	defer response.Body.Close()
	var settings Settings
	decoder := json.NewDecoder(response.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&settings); err != nil {
		return Settings{}, fmt.Errorf("read the peer's answer: %w", err)
	}
	return settings, nil
}
