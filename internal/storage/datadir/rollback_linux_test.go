package datadir

import (
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/userfile"
)

func TestInheritedSettingKeepsTheLayoutOfTheFile(t *testing.T) {
	const before, after = "\ufeff{\r\n    \"peername\": \"<a>\",\r\n    \"ipfs\": {\r\n        \"storage_max\": \"5GB\"", "\r\n    },\r\n    \"backup.keep\": 3\r\n}\r\n"
	userfile.Check(t, ConfigFile, before+after, before+",\r\n        \"public\": false"+after, func(path string) error {
		path, err := filepath.EvalSymlinks(path) // a linked file is managed elsewhere, and is never edited
		if err != nil {
			return err
		}
		return addIPFSSettings(path, map[string]bool{"public": false})
	})
}
