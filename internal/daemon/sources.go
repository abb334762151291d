package daemon

import (
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
)

// sourceGatewaysOf finds the setting by its type, because package config exports no field for it.
func sourceGatewaysOf(c config.Config) sourcegateway.List {
	for _, line := range (config.Effective{Config: c}).Lines() {
		if list, ok := line.Value.(sourcegateway.List); ok {
			return list
		}
	}
	return nil
}
